// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package kubernetes

import (
	"regexp"
	"testing"
)

func testDefaults(t *testing.T, sh shell) {
	const (
		kubectl = "kubectl -n defaults "
		curl    = " -- curl -fsS --max-time 10 "
		account = "/var/run/secrets/kubernetes.io/serviceaccount/"
		usage   = ` +\d+m .*[1-9]\d*Mi`
	)
	sh.waitFor(t, "successfully rolled out", "kubectl -n kube-system rollout status daemonset kube-router")
	sh.waitFor(t, "daemonset", "kubectl apply -f testdata/web.yaml")
	const row = `(web-\w+) +1/1 +Running .* (10\.244\.\S+) +(\S+).*\n`
	match := sh.waitFor(t, row+row, kubectl+"get pods -o wide")
	pods := []struct{ name, ip, node string }{{match[1], match[2], match[3]}, {match[4], match[5], match[6]}}
	for i, pod := range pods {
		peer, run := pods[1-i], kubectl+"exec "+pod.name
		// Unlike the lab's bridge network, kube-router preserves the source address.
		sh.waitFor(t, "^"+regexp.QuoteMeta(pod.ip)+":", run+curl+peer.ip+":8080/clientip")
		sh.waitFor(t, "GET /clientip", kubectl+"logs "+peer.name)
		sh.waitFor(t, peer.name, run+curl+"web/hostname")
		sh.waitFor(t, "APIVersions", run+curl+"--cacert "+account+"ca.crt https://kubernetes.default.svc/api "+
			`--oauth2-bearer "$(`+run+" -- cat "+account+`token)"`)
		sh.waitFor(t, pod.node+usage, "kubectl top nodes")
		sh.waitFor(t, pod.name+usage, kubectl+"top pods")
	}
	// A namespace remains Terminating while the metrics API is unavailable.
	sh.waitFor(t, "", "kubectl delete namespace defaults --ignore-not-found")
}
