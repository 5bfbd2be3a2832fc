// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"maps"
	"math"
	"net"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// specRule validates each field as k0s v1.36 does, either at startup or in the schema of its ClusterConfig CRD. It also
// rejects unknown keys in the sections where k0s would ignore them.
func specRule() rule {
	text := anyString()
	return objectOf(fields{
		"api": objectOf(fields{
			"address": orZero(ipAddress()), "onlyBindToAddress": boolean(), "externalAddress": externalHost(),
			"port": portNumber(), "k0sApiPort": portNumber(), "ca": validityRule(),
			"extraArgs": mapOf(undashedFlag), "rawArgs": listOf(text),
			"sans": listOf(scalar("a host name or an IP address", "list each name without a wildcard, scheme or port", isHost)),
		}),
		"controllerManager": withArguments(fields{}),
		"scheduler":         withArguments(fields{}),
		"extensions":        extensionsRule(),
		"featureGates": setOf(objectOf(fields{
			"name": text, "enabled": boolean(),
			"components": notEmpty(setOf(
				oneOf("kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubelet"))),
		}, "name", "enabled"), "name"),
		"images": imagesRule(),
		"installConfig": objectOf(fields{"users": objectOf(fields{
			"etcdUser": text, "kineUser": text, "konnectivityUser": text, "kubeAPIserverUser": text, "kubeSchedulerUser": text,
		})}),
		"konnectivity": objectOf(fields{
			"adminPort": portNumber(), "agentPort": portNumber(), "externalAddress": externalHost(),
		}),
		"metricsServer": objectOf(fields{"patches": patchesRule()}),
		"network":       networkRule(),
		"storage":       storageRule(),
		"telemetry":     objectOf(fields{"enabled": boolean()}),
		// k0s accepts a profile without values, and then panics.
		"workerProfiles": setOf(objectOf(fields{"name": dnsLabel(), "values": kubeletValues}, "name", "values"), "name"),
	})
}

func withArguments(known fields) rule {
	all := fields{"extraArgs": mapOf(anyString()), "rawArgs": listOf(anyString())}
	maps.Copy(all, known)
	return objectOf(all)
}

// undashedFlag validates an entry of extraArgs for a component whose flags k0s always prefixes with dashes.
func undashedFlag(field path, value any) []Problem {
	if strings.HasPrefix(field.last(), "-") {
		return invalid(field, nil, "starts with a dash", "write the name of the flag without leading dashes")
	}
	return anyString()(field, value)
}

func externalHost() rule {
	return scalar("a host name or an IP address", "write a host or host:port without a scheme", func(text string) bool {
		return text == "" || isHostPort(text) || isHost(text) && !net.ParseIP(text).IsUnspecified()
	})
}

func dnsLabel() rule {
	return scalar("a valid name", "use at most 63 lowercase letters, digits and dashes",
		func(text string) bool { return len(validation.IsDNS1123Label(text)) == 0 })
}

func validityRule() rule {
	return objectOf(fields{"expiresAfter": duration(), "certificatesExpireAfter": duration()})
}

func storageRule() rule {
	text := anyString()
	endpoint := scalar("a URL", "use a value such as https://etcd:2379", func(url string) bool { return url != "" })
	return objectOf(fields{
		"type": oneOf("etcd", "kine"),
		"kine": withArguments(fields{"dataSource": secretString}),
		"etcd": withArguments(fields{
			"extraArgs": mapOf(undashedFlag), "peerAddress": text, "ca": validityRule(),
			"externalCluster": objectOf(fields{
				"endpoints": listOf(endpoint), "etcdPrefix": text, "caFile": text, "clientCertFile": text, "clientKeyFile": text,
			}),
		}),
	})
}

func extensionsRule() rule {
	text := anyString()
	release := scalar("a valid release name", "use at most 53 lowercase letters, digits, dashes and dots",
		func(value string) bool { return len(value) <= 53 && len(validation.IsDNS1123Subdomain(value)) == 0 })
	timeout := func(field path, value any) []Problem {
		if _, isNanoseconds := value.(int64); isNanoseconds {
			return nil
		}
		return duration()(field, value)
	}
	return objectOf(fields{
		"storage": objectOf(fields{"type": text, "create_default_storage_class": boolean()}),
		"helm": objectOf(fields{
			"concurrencyLevel": integer(),
			// k0s names the Chart object after the release, so releases in different namespaces would overwrite each other.
			"charts": setOf(objectOf(fields{
				"name": release, "chartname": text, "namespace": dnsLabel(), "version": text, "order": integer(),
				"forceUpgrade": boolean(), "timeout": timeout,
				"values": scalar("a string", `write the values as a block after "values: |"`, func(string) bool { return true }),
			}, "name", "chartname", "namespace"), "name"),
			"repositories": listOf(objectOf(fields{
				"name": text, "url": text, "username": text, "password": secretString, "insecure": boolean(),
				"caFile": text, "certFile": text, "keyfile": text,
			}, "name", "url")),
		}),
	})
}

var imageTag = regexp.MustCompile(`^\w[\w.-]{0,127}(@[a-z][a-z0-9]*:[0-9a-fA-F]{32,})?$`)

func imageRule() rule {
	return objectOf(fields{
		"image": scalar(
			"an image name",
			"remove the spaces",
			func(text string) bool { return text == strings.TrimSpace(text) },
		),
		"version": scalar("an image tag", "use a string such as v1.2.3 or v1.2.3@sha256:<digest>", imageTag.MatchString),
	}, "image", "version")
}

func pullPolicy() rule { return oneOf("Always", "IfNotPresent", "Never") }

func imagesRule() rule {
	image := imageRule()
	return objectOf(fields{
		"repository": anyString(), "default_pull_policy": pullPolicy(),
		"coredns": image, "konnectivity": image, "kubeproxy": image, "metricsserver": image, "pause": image,
		"pushgateway": image,
		"kuberouter":  objectOf(fields{"cni": image, "cniInstaller": image}),
		"windows":     objectOf(fields{"kubeproxy": image, "pause": image}),
		"calico": objectOf(fields{
			"cni": image, "node": image, "kubecontrollers": image, "windows": objectOf(fields{"cni": image, "node": image}),
		}),
	})
}

func patchesRule() rule {
	text := anyString()
	return listOf(objectOf(fields{
		"target": objectOf(fields{"kind": text, "name": text, "namespace": text}, "kind", "name"),
		"patch": objectOf(fields{"type": oneOf("JSON", "MergePatch", "StrategicMergePatch"), "content": text},
			"type", "content"),
	}, "target", "patch"))
}

func networkRule() rule {
	text, flag, number := anyString(), boolean(), integer()
	proxy := objectOf(fields{
		"image": imageRule(), "imagePullPolicy": pullPolicy(),
		"apiServerBindPort": portNumber(), "konnectivityServerBindPort": portNumber(),
	})
	return objectOf(fields{
		"provider": oneOf("kuberouter", "calico", "custom"), "podCIDR": cidrBlock(), "serviceCIDR": cidrBlock(),
		"primaryAddressFamily": orZero(oneOf("IPv4", "IPv6")),
		"clusterDomain":        scalar("a DNS name", "use a value such as cluster.local", isDNSName),
		"dualStack": objectOf(fields{
			"enabled": flag, "IPv6podCIDR": orZero(cidrBlock()), "IPv6serviceCIDR": orZero(cidrBlock()),
		}),
		"calico": objectOf(fields{
			"mode": oneOf("vxlan", "bird", "ipip"), "overlay": text, "mtu": number, "vxlanPort": number, "vxlanVNI": number,
			"wireguard": flag, "envVars": mapOf(text), "flexVolumeDriverPath": text, "ipAutodetectionMethod": text,
			"ipV6AutodetectionMethod": text, "patches": patchesRule(),
		}),
		"kuberouter": withArguments(fields{
			"autoMTU": flag, "mtu": number, "hairpin": oneOf("Enabled", "Allowed", "Disabled"), "hairpinMode": flag,
			"ipMasq": flag, "metricsPort": number, "peerRouterASNs": text, "peerRouterIPs": text, "patches": patchesRule(),
		}),
		"kubeProxy": kubeProxyRule(),
		"coreDNS":   objectOf(fields{"patches": patchesRule()}),
		"nodeLocalLoadBalancing": objectOf(fields{
			"enabled": flag, "type": oneOf("EnvoyProxy", "Traefik"), "envoyProxy": proxy, "traefik": proxy,
		}),
		"controlPlaneLoadBalancing": objectOf(fields{
			"enabled": flag, "type": orZero(oneOf("Keepalived")), "keepalived": keepalivedRule(),
		}),
	})
}

func kubeProxyRule() rule {
	flag, period := boolean(), duration()
	address := scalar("a host and port", "use a value such as 0.0.0.0:10249", isHostPort)
	return withArguments(fields{
		"disabled": flag, "mode": oneOf("iptables", "ipvs", "nftables"), "patches": patchesRule(),
		"healthzBindAddress": address, "metricsBindAddress": address, "nodePortAddresses": listOf(anyString()),
		"iptables": objectOf(fields{
			"localhostNodePorts": flag, "masqueradeAll": flag, "masqueradeBit": between(0, 31),
			"minSyncPeriod": period, "syncPeriod": period,
		}),
		"nftables": objectOf(fields{
			"masqueradeAll": flag, "masqueradeBit": between(0, 31), "minSyncPeriod": period, "syncPeriod": period,
		}),
		"ipvs": objectOf(fields{
			"excludeCIDRs": listOf(cidrBlock()), "scheduler": anyString(), "strictARP": flag, "minSyncPeriod": period,
			"syncPeriod": period, "tcpFinTimeout": period, "tcpTimeout": period, "udpTimeout": period,
		}),
	})
}

// keepalivedRule leaves the rules for passwords and addresses of VRRP instances to [virtualIPProblems].
func keepalivedRule() rule {
	text := anyString()
	return objectOf(fields{
		"configTemplateVRRP": text, "configTemplateVS": text, "disableLoadBalancer": boolean(),
		"userSpaceProxyBindPort": orZero(portNumber()),
		"vrrpInstances": listOf(objectOf(fields{
			"virtualIPs": listOf(text), "authPass": secretString, "interface": text, "virtualRouterID": between(0, 255),
			"advertIntervalSeconds": between(0, math.MaxInt32), "addressLabel": between(0, math.MaxUint32-1),
			"unicastPeers": listOf(ipAddress()), "unicastSourceIP": text,
		})),
		"virtualServers": listOf(objectOf(fields{
			"ipAddress": ipAddress(), "delayLoop": duration(), "lbKind": orZero(oneOf("NAT", "DR", "TUN")),
			"lbAlgo":                    orZero(oneOf("rr", "wrr", "lc", "wlc", "lblc", "dh", "sh", "sed", "nq")),
			"persistenceTimeoutSeconds": between(0, 31*24*60*60),
		}, "ipAddress")),
	})
}
