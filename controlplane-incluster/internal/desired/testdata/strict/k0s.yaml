apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
  namespace: kube-system
spec:
  api:
    externalAddress: 10.96.0.20
    extraArgs:
      client-ca-file: /var/lib/k0s/pki/client-ca.crt
      egress-selector-config-file: /var/lib/k0s/pki/egress.conf
      watch-cache-sizes: podtemplates#0,replicationcontrollers#0,priorityclasses.scheduling.k8s.io#0,ingressclasses.networking.k8s.io#0,storageclasses.storage.k8s.io#0,volumeattributesclasses.storage.k8s.io#0,deviceclasses.resource.k8s.io#0,resourceclaimtemplates.resource.k8s.io#0,flowschemas.flowcontrol.apiserver.k8s.io#0,prioritylevelconfigurations.flowcontrol.apiserver.k8s.io#0,mutatingadmissionpolicies.admissionregistration.k8s.io#0,mutatingadmissionpolicybindings.admissionregistration.k8s.io#0,validatingadmissionpolicies.admissionregistration.k8s.io#0,validatingadmissionpolicybindings.admissionregistration.k8s.io#0,mutatingwebhookconfigurations.admissionregistration.k8s.io#0,validatingwebhookconfigurations.admissionregistration.k8s.io#0
    port: 6443
    sans:
    - tiger-api
    - tiger-api.zoo
    - tiger-api.zoo.svc
    - uid.pod.k0smotron.invalid
  konnectivity:
    agentPort: 8132
    externalAddress: 10.96.0.20:8132
  network:
    serviceCIDR: 10.128.0.0/12
  scheduler:
    extraArgs:
      v: "2"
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
