apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
spec:
  api:
    externalAddress: api.example.org:443
    extraArgs:
      client-ca-file: /var/lib/k0s/pki/client-ca.crt
      egress-selector-config-file: /var/lib/k0s/pki/egress.conf
      endpoint-reconciler-type: none
      watch-cache-sizes: podtemplates#0,replicationcontrollers#0,priorityclasses.scheduling.k8s.io#0,ingressclasses.networking.k8s.io#0,storageclasses.storage.k8s.io#0,volumeattributesclasses.storage.k8s.io#0,deviceclasses.resource.k8s.io#0,resourceclaimtemplates.resource.k8s.io#0,flowschemas.flowcontrol.apiserver.k8s.io#0,prioritylevelconfigurations.flowcontrol.apiserver.k8s.io#0,mutatingadmissionpolicies.admissionregistration.k8s.io#0,mutatingadmissionpolicybindings.admissionregistration.k8s.io#0,validatingadmissionpolicies.admissionregistration.k8s.io#0,validatingadmissionpolicybindings.admissionregistration.k8s.io#0,mutatingwebhookconfigurations.admissionregistration.k8s.io#0,validatingwebhookconfigurations.admissionregistration.k8s.io#0
    port: 6443
    sans:
    - 198.19.255.254
    - konnectivity.example.org
    - tiger-api
    - tiger-api.zoo
    - tiger-api.zoo.svc
    - uid.pod.k0smotron.invalid
  konnectivity:
    agentPort: 8132
    externalAddress: konnectivity.example.org:443
  storage:
    etcd:
      externalCluster:
        caFile: /var/lib/k0s/pki/etcd-ca.crt
        clientCertFile: /var/lib/k0s/pki/apiserver-etcd-client.crt
        clientKeyFile: /var/lib/k0s/pki/apiserver-etcd-client.key
        endpoints:
        - https://tiger-etcd.zoo.svc:2379
        etcdPrefix: /tiger
    type: etcd
