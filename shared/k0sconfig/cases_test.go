// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"maps"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// problemCase is a user's document and its expected problems. want maps each path to a substring of the message.
type problemCase struct {
	user   string
	inputs func(*k0sconfig.Inputs)
	want   map[string]string
}

func withEndpoint(f *k0sconfig.Inputs) {
	f.API = k0sconfig.Endpoint{ExternalHost: "api.example.com", ExternalPort: 443, Port: 6443}
	f.Konnectivity = k0sconfig.Endpoint{ExternalHost: "api.example.com", ExternalPort: 8132, Port: 8132}
}

func withEtcd(f *k0sconfig.Inputs) {
	f.Storage.ExternalEtcd = &k0sconfig.ExternalEtcd{
		Endpoints: []string{"https://etcd:2379"}, Prefix: "/demo", CAFile: "a", ClientCertFile: "b", ClientKeyFile: "c",
	}
}

func withKine(f *k0sconfig.Inputs) {
	f.Storage.Kine = &k0sconfig.Kine{DataSource: "mysql://provider:hunter2@tcp(db)/k0s"}
}

func withAuthentication(f *k0sconfig.Inputs) {
	f.APIServerExtraArgs = map[string]string{"authentication-config": "/etc/k0s/authentication.yaml"}
}

func networks(pods, services []string) func(*k0sconfig.Inputs) {
	return func(f *k0sconfig.Inputs) { f.PodCIDRs, f.ServiceCIDRs = pods, services }
}

func problemCases() map[string]problemCase {
	cases := map[string]problemCase{}
	for _, group := range []map[string]problemCase{
		shapeCases(), endpointCases(), networkCases(), storageCases(), versionCases(), argumentCases(),
	} {
		maps.Copy(cases, group)
	}
	return cases
}

func shapeCases() map[string]problemCase {
	return map[string]problemCase{
		"OtherAPIVersion": {
			user: "apiVersion: k0s.k0sproject.io/v1alpha1",
			want: map[string]string{
				"apiVersion": `"k0s.k0sproject.io/v1alpha1" is not supported; set it to "k0s.k0sproject.io/v1beta1"`,
			},
		},
		"OtherKind": {user: "kind: Cluster", want: map[string]string{"kind": `set it to "ClusterConfig"`}},
		"OtherName": {
			user: "metadata: {name: mine}",
			want: map[string]string{"metadata.name": `"mine" is not supported`},
		},
		"OtherNamespace": {
			user: "metadata: {namespace: default}",
			want: map[string]string{"metadata.namespace": "kube-system"},
		},
		"Labels": {
			user: "metadata: {labels: {a: b}}",
			want: map[string]string{"metadata.labels": "one of: name, namespace"},
		},
		"Status": {user: "status: {}", want: map[string]string{"status": "is not a valid k0s configuration key"}},
		"UnknownSection": {
			user: "spec: {konectivity: {}}",
			want: map[string]string{"spec.konectivity": "one of: api, controllerManager"},
		},
		"EmptyKey": {user: "spec: {'': 1}", want: map[string]string{`spec.""`: "is not a valid k0s configuration key"}},
		"TwoUnknownKeys": {
			user: "spec: {a: 1, b: 2}",
			want: map[string]string{"spec.a": "remove it", "spec.b": "remove it"},
		},
		"SpecIsText":    {user: "spec: text", want: map[string]string{"spec": `"text" is not an object`}},
		"SectionIsList": {user: "spec: {api: []}", want: map[string]string{"spec.api": "is not an object"}},
		"SansIsText": {
			user: "spec: {api: {sans: a.example.com}}",
			want: map[string]string{"spec.api.sans": "is not a list"},
		},
		"ProfilesAreObject": {
			user: "spec: {workerProfiles: {}}",
			want: map[string]string{"spec.workerProfiles": "specify a list"},
		},
		"SanIsNumber": {
			user: "spec: {api: {sans: [7]}}",
			want: map[string]string{"spec.api.sans[0]": "7 is not a host name"},
		},
		"SanIsEmpty": {
			user: `spec: {api: {sans: [""]}}`,
			want: map[string]string{"spec.api.sans[0]": "is not a host name"},
		},
	}
}

func endpointCases() map[string]problemCase {
	return map[string]problemCase{
		"OtherHost": {
			user:   "spec: {api: {externalAddress: other.example.com}}",
			inputs: withEndpoint,
			want: map[string]string{
				"spec.api.externalAddress": `"other.example.com" contradicts "api.example.com:443" from the endpoint`,
			},
		},
		"OtherHostPort": {
			user: "spec: {api: {externalAddress: 'api.example.com:6443'}}", inputs: withEndpoint,
			want: map[string]string{"spec.api.externalAddress": "remove it from the k0s configuration"},
		},
		"HostIsNumber": {
			user: "spec: {api: {externalAddress: 7}}", inputs: withEndpoint,
			want: map[string]string{"spec.api.externalAddress": "7 contradicts"},
		},
		"OtherPort": {
			user: "spec: {api: {port: 7443}}", inputs: withEndpoint,
			want: map[string]string{"spec.api.port": "7443 contradicts 6443"},
		},
		"PortIsText": {
			user: "spec: {api: {port: '6443'}}",
			want: map[string]string{"spec.api.port": `"6443" is not a port`},
		},
		"PortTooLarge": {
			user: "spec: {konnectivity: {agentPort: 70000}}",
			want: map[string]string{"spec.konnectivity.agentPort": "between 1 and 65535"},
		},
		"PortZero": {
			user: "spec: {api: {k0sApiPort: 0}}",
			want: map[string]string{"spec.api.k0sApiPort": "0 is not a port"},
		},
		"PortFraction": {
			user: "spec: {konnectivity: {adminPort: 1.5}}",
			want: map[string]string{"spec.konnectivity.adminPort": "1.5 is not a port"},
		},
		"EndpointHostWithPort": {
			user: "{}", inputs: func(f *k0sconfig.Inputs) { f.API.ExternalHost = "h.example.com:443" },
			want: map[string]string{"spec.api.externalAddress": `"h.example.com:443" is not a host name`},
		},
		"EndpointHostWithZone": {
			user: "{}", inputs: func(f *k0sconfig.Inputs) { f.API.ExternalHost = "fe80::1%eth0" },
			want: map[string]string{"spec.api.externalAddress": "correct the endpoint"},
		},
		"KonnectivityHostIsURL": {
			user: "{}", inputs: func(f *k0sconfig.Inputs) { f.Konnectivity.ExternalHost = "https://k" },
			want: map[string]string{"spec.konnectivity.externalAddress": "is not a host name"},
		},
		"EndpointPortTooLarge": {
			user: "{}", inputs: func(f *k0sconfig.Inputs) { f.API.ExternalPort = 100000 },
			want: map[string]string{"spec.api.port": "100000 is not a port"},
		},
		"EndpointPortNegative": {
			user: "{}", inputs: func(f *k0sconfig.Inputs) { f.Konnectivity.Port = -1 },
			want: map[string]string{"spec.konnectivity.agentPort": "-1 is not a port"},
		},
		"OtherAgentPort": {
			user: "spec: {konnectivity: {agentPort: 9132}}", inputs: withEndpoint,
			want: map[string]string{"spec.konnectivity.agentPort": "9132 contradicts 8132"},
		},
		"OtherKonnectivityHost": {
			user: "spec: {konnectivity: {externalAddress: elsewhere.example.com}}", inputs: withEndpoint,
			want: map[string]string{"spec.konnectivity.externalAddress": `contradicts "api.example.com:8132"`},
		},
		"NodeLocalLoadBalancing": {
			user:   "spec: {network: {nodeLocalLoadBalancing: {enabled: true}}}",
			inputs: withEndpoint,
			want: map[string]string{
				"spec.network.nodeLocalLoadBalancing.enabled": "cannot be used together with an external address",
			},
		},
		"NodeLocalLoadBalancingByUser": {
			user: "spec: {api: {externalAddress: h}, network: {nodeLocalLoadBalancing: {enabled: true}}}",
			want: map[string]string{"spec.network.nodeLocalLoadBalancing.enabled": "remove nodeLocalLoadBalancing"},
		},
	}
}

func networkCases() map[string]problemCase {
	const pods, services = "Cluster.spec.clusterNetwork.pods.cidrBlocks", "Cluster.spec.clusterNetwork.services.cidrBlocks"
	v4, dual := []string{"10.244.0.0/16"}, []string{"10.244.0.0/16", "fd00::/56"}
	return map[string]problemCase{
		"OtherPodCIDR": {
			user: "spec: {network: {podCIDR: 10.0.0.0/16}}", inputs: networks(v4, nil),
			want: map[string]string{"spec.network.podCIDR": `"10.0.0.0/16" contradicts "10.244.0.0/16" from ` + pods},
		},
		"OtherServiceCIDR": {
			user: "spec: {network: {serviceCIDR: 10.0.0.0/16}}", inputs: networks(nil, []string{"10.96.0.0/12"}),
			want: map[string]string{"spec.network.serviceCIDR": "from " + services},
		},
		"OtherDomain": {
			user:   "spec: {network: {clusterDomain: mine.local}}",
			inputs: func(f *k0sconfig.Inputs) { f.ServiceDomain = "cluster.local" },
			want:   map[string]string{"spec.network.clusterDomain": "Cluster.spec.clusterNetwork.serviceDomain"},
		},
		"DualStackWithSingleStackCluster": {
			user: "spec: {network: {dualStack: {enabled: true}}}", inputs: networks(v4, nil),
			want: map[string]string{"spec.network.dualStack.enabled": "list the IPv6 blocks there"},
		},
		"OnlyPodsDual": {user: "{}", inputs: networks(dual, v4), want: map[string]string{pods: "same address families"}},
		"NoServices":   {user: "{}", inputs: networks(dual, nil), want: map[string]string{pods: "same address families"}},
		"OnlyIPv6": {
			user:   "{}",
			inputs: networks([]string{"fd00::/56"}, nil),
			want:   map[string]string{pods: "not a combination"},
		},
		"TwoIPv4": {
			user:   "{}",
			inputs: networks(nil, []string{"10.0.0.0/16", "10.1.0.0/16"}),
			want:   map[string]string{services: "not a combination"},
		},
		"ThreeBlocks": {
			user:   "{}",
			inputs: networks(append(dual, "10.1.0.0/16"), nil),
			want:   map[string]string{pods: "not a combination"},
		},
		"NoCIDR": {
			user:   "{}",
			inputs: networks([]string{"10.244.0.0"}, nil),
			want:   map[string]string{pods: "is not a CIDR block"},
		},
	}
}

func storageCases() map[string]problemCase {
	return map[string]problemCase{
		"KineInsteadOfEtcd": {
			user: "spec: {storage: {type: kine, kine: {dataSource: 'mysql://u:hunter3@db/x'}}}", inputs: withEtcd,
			want: map[string]string{"spec.storage.type": `"kine" contradicts "etcd"`, "spec.storage.kine": "has no effect"},
		},
		"OtherEndpoints": {
			user: "spec: {storage: {etcd: {externalCluster: {endpoints: ['https://mine:2379']}}}}", inputs: withEtcd,
			want: map[string]string{"spec.storage.etcd.externalCluster.endpoints": "contradicts the value from the storage"},
		},
		"OtherPrefix": {
			user: "spec: {storage: {etcd: {externalCluster: {etcdPrefix: /mine}}}}", inputs: withEtcd,
			want: map[string]string{"spec.storage.etcd.externalCluster.etcdPrefix": `"/mine" contradicts "/demo"`},
		},
		"EtcdArguments": {
			user: "spec: {storage: {etcd: {extraArgs: {a: b}, peerAddress: 10.0.0.1, ca: {}, rawArgs: [x]}}}", inputs: withEtcd,
			want: map[string]string{
				"spec.storage.etcd.extraArgs": "that k0s does not manage", "spec.storage.etcd.peerAddress": "remove it",
				"spec.storage.etcd.ca": "remove it", "spec.storage.etcd.rawArgs": "remove it",
			},
		},
		"OtherDataSource": {
			user:   "spec: {storage: {kine: {dataSource: 'mysql://u:hunter3@db/x'}}}",
			inputs: withKine,
			want: map[string]string{
				"spec.storage.kine.dataSource": "contradicts the value from the storage of the control plane",
			},
		},
		"EtcdSettingsWithKine": {
			user: "spec: {storage: {type: kine, etcd: {extraArgs: {a: b}}}}", inputs: withKine,
			want: map[string]string{"spec.storage.etcd": "uses kine"},
		},
		"EtcdInsteadOfKine": {
			user: "spec: {storage: {type: etcd}}", inputs: withKine,
			want: map[string]string{"spec.storage.type": `"etcd" contradicts "kine"`},
		},
		"BothStorages": {
			user: "{}", inputs: func(f *k0sconfig.Inputs) { withEtcd(f); withKine(f) },
			want: map[string]string{"spec.storage": "choose one datastore"},
		},
		"IncompleteTLS": {
			user: "{}", inputs: func(f *k0sconfig.Inputs) { withEtcd(f); f.Storage.ExternalEtcd.ClientKeyFile = "" },
			want: map[string]string{"spec.storage.etcd.externalCluster": "is incomplete"},
		},
		"NoPrefix": {
			user: "{}", inputs: func(f *k0sconfig.Inputs) { withEtcd(f); f.Storage.ExternalEtcd.Prefix = "" },
			want: map[string]string{"spec.storage.etcd.externalCluster": "is incomplete"},
		},
	}
}

// versionCases covers the keys that were added in k0s v1.36.
func versionCases() map[string]problemCase {
	cases := map[string]problemCase{}
	for path, user := range map[string]string{
		"spec.metricsServer":                          "spec: {metricsServer: {}}",
		"spec.network.calico.patches":                 "spec: {network: {calico: {patches: []}}}",
		"spec.network.coreDNS":                        "spec: {network: {coreDNS: {}}}",
		"spec.network.kubeProxy.healthzBindAddress":   "spec: {network: {kubeProxy: {healthzBindAddress: 'a:1'}}}",
		"spec.network.kubeProxy.patches":              "spec: {network: {kubeProxy: {patches: []}}}",
		"spec.network.kuberouter.patches":             "spec: {network: {kuberouter: {patches: []}}}",
		"spec.network.nodeLocalLoadBalancing.traefik": "spec: {network: {nodeLocalLoadBalancing: {traefik: {}}}}",
	} {
		cases["TooOldFor "+path] = problemCase{
			user: user,
			inputs: func(f *k0sconfig.Inputs) {
				if err := f.Version.UnmarshalText([]byte("v1.35.7")); err != nil {
					panic(err)
				}
			},
			want: map[string]string{path: "is not supported by k0s v1.35.7; remove it or use k0s v1.36.1 or later"},
		}
		cases["NewEnoughFor "+path] = problemCase{user: user}
	}
	return cases
}

func argumentCases() map[string]problemCase {
	return map[string]problemCase{
		"BooleanArgument": {
			user: "spec: {api: {extraArgs: {profiling: false}}}",
			want: map[string]string{"spec.api.extraArgs.profiling": "false is not a string; write the value in quotes"},
		},
		"NumericArguments": {
			user: "spec: {scheduler: {extraArgs: {v: 4}}, storage: {etcd: {extraArgs: {snapshot-count: 5}}}}",
			want: map[string]string{
				"spec.scheduler.extraArgs.v":                 "4 is not",
				"spec.storage.etcd.extraArgs.snapshot-count": "5 is not",
			},
		},
		"OtherAuthenticationConfig": {
			user: "spec: {api: {extraArgs: {authentication-config: /mine.yaml}}}", inputs: withAuthentication,
			want: map[string]string{"spec.api.extraArgs.authentication-config": `"/mine.yaml" contradicts`},
		},
		"AnonymousAuth": {
			user:   "spec: {api: {extraArgs: {anonymous-auth: 'true'}}}",
			inputs: withAuthentication,
			want: map[string]string{
				"spec.api.extraArgs.anonymous-auth": "anonymous access is set in the authentication configuration",
			},
		},
		"RawAuthenticationConfig": {
			user: "spec: {api: {rawArgs: [--authentication-config=/mine.yaml, --v=2]}}", inputs: withAuthentication,
			want: map[string]string{"spec.api.rawArgs": "overrides a flag that the provider manages"},
		},
		"RawAnonymousAuth": {
			user: "spec: {api: {rawArgs: [--anonymous-auth]}}", inputs: withAuthentication,
			want: map[string]string{"spec.api.rawArgs": `"--anonymous-auth"`},
		},
		"AuthorizationConfig": {
			user: "spec: {api: {extraArgs: {authorization-config: /mine.yaml}}}",
			want: map[string]string{
				"spec.api.extraArgs.authorization-config": "cannot be used: k0s always sets --authorization-mode",
			},
		},
		"RawAuthorizationConfig": {
			user: "spec: {api: {rawArgs: [--authorization-config=/mine.yaml]}}",
			want: map[string]string{"spec.api.rawArgs": `"--authorization-config=/mine.yaml" cannot be used: k0s always sets`},
		},
		"RawAuthorizationConfigWithSeparateValue": {
			user: "spec: {api: {rawArgs: [--authorization-config, /mine.yaml]}}",
			want: map[string]string{"spec.api.rawArgs": `"--authorization-config" cannot be used`},
		},
		"RawArgumentIsNumber": {
			user: "spec: {api: {rawArgs: [7]}}", want: map[string]string{"spec.api.rawArgs[0]": "7 is not a string"},
		},
	}
}
