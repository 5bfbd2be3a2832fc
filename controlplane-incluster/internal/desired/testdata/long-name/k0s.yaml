apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
spec:
  api:
    externalAddress: lb.example.org:443
    extraArgs:
      client-ca-file: /var/lib/k0s/pki/client-ca.crt
      egress-selector-config-file: /var/lib/k0s/pki/egress.conf
      watch-cache-sizes: podtemplates#0,replicationcontrollers#0,priorityclasses.scheduling.k8s.io#0,ingressclasses.networking.k8s.io#0,storageclasses.storage.k8s.io#0,volumeattributesclasses.storage.k8s.io#0,deviceclasses.resource.k8s.io#0,resourceclaimtemplates.resource.k8s.io#0,flowschemas.flowcontrol.apiserver.k8s.io#0,prioritylevelconfigurations.flowcontrol.apiserver.k8s.io#0,mutatingadmissionpolicies.admissionregistration.k8s.io#0,mutatingadmissionpolicybindings.admissionregistration.k8s.io#0,validatingadmissionpolicies.admissionregistration.k8s.io#0,validatingadmissionpolicybindings.admissionregistration.k8s.io#0,mutatingwebhookconfigurations.admissionregistration.k8s.io#0,validatingwebhookconfigurations.admissionregistration.k8s.io#0
    port: 6443
    sans:
    - a-name-that-has-exactly-sixty-three-characters-w-63d9047068-api
    - a-name-that-has-exactly-sixty-three-characters-w-63d9047068-api.zoo
    - a-name-that-has-exactly-sixty-three-characters-w-63d9047068-api.zoo.svc
    - uid.pod.k0smotron.invalid
  konnectivity:
    agentPort: 8132
    externalAddress: lb.example.org:8443
  storage:
    etcd:
      externalCluster:
        caFile: /var/lib/k0s/pki/etcd-ca.crt
        clientCertFile: /var/lib/k0s/pki/apiserver-etcd-client.crt
        clientKeyFile: /var/lib/k0s/pki/apiserver-etcd-client.key
        endpoints:
        - https://a-name-that-has-exactly-sixty-three-characters-8eb06034d9-etcd.zoo.svc:2379
        etcdPrefix: /a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    type: etcd
