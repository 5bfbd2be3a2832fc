# A Machine name that exceeds the maximum length of a label value.
machine: {name: a-machine-with-a-name-that-is-longer-than-the-sixty-three-characters-of-a-label-value, version: v1.36.3+k0s}
join: {url: "https://10.0.0.10:6443"}
spec: {}
