# An existing host for the SSH infrastructure provider of k0sproject's k0smotron.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/providers/ssh.md
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: PooledRemoteMachine
metadata:
  name: ${HOST_NAME}
spec:
  pool: ${HOST_POOL:=default}
  machine:
    address: "${HOST_ADDRESS}"
    port: ${SSH_PORT:=22}
    user: ${SSH_USER:=root}
    useSudo: ${SSH_USE_SUDO:=false}
    sshKeyRef:
      name: ${SSH_KEY_SECRET:=ssh-key}
    # The provider's default cleanup leaves the cluster's keys on a host whose bootstrap has not finished.
    cleanUpCommands:
    - sh /etc/k0smotron/install.sh reset
