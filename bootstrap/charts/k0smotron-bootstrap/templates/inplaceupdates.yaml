# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
{{- if .Values.inPlaceUpdates.enabled }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
    control-plane: in-place
    {{- range $key, $value := .Values.podLabels }}
    {{ quote $key }}: {{ quote $value }}
    {{- end }}
  name: k0smotron-bootstrap-in-place-controller-manager
  namespace: {{ .Values.namespace | quote }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      control-plane: in-place
  template:
    metadata:
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
      labels:
        control-plane: in-place
        {{- range $key, $value := .Values.podLabels }}
        {{ quote $key }}: {{ quote $value }}
        {{- end }}
    spec:
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
      - args:
        - in-place
        - --leader-elect
        - --diagnostics-address=0
        {{- range .Values.inPlaceUpdates.extraArgs }}
        - {{ quote . }}
        {{- end }}
        command:
        - /manager
        envFrom:
        - secretRef:
            name: k0smotron-proxy
            optional: true
        image: {{ .Values.image.repository }}:{{ .Values.image.tag }}
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        livenessProbe:
          httpGet:
            path: /healthz
            port: healthz
        name: manager
        ports:
        - containerPort: 9443
          name: hooks
          protocol: TCP
        - containerPort: 9440
          name: healthz
          protocol: TCP
        readinessProbe:
          httpGet:
            path: /readyz
            port: healthz
          periodSeconds: 2
        {{- with .Values.resources }}
        resources: {{- toYaml . | nindent 10 }}
        {{- end }}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          privileged: false
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /tmp/k8s-webhook-server/serving-certs
          name: cert
          readOnly: true
        - mountPath: /etc/k0smotron/ca-bundle
          name: ca-bundle
          readOnly: true
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: k0smotron-bootstrap-in-place-manager
      terminationGracePeriodSeconds: 20
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      volumes:
      - name: cert
        secret:
          secretName: k0smotron-bootstrap-in-place-cert
      - configMap:
          name: k0smotron-ca-bundle
          optional: true
        name: ca-bundle
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-manager
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - create
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - get
- apiGroups:
  - bootstrap.cluster.x-k8s.io
  resources:
  - k0sworkerconfigs
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - bootstrap.cluster.x-k8s.io
  resources:
  - k0sworkerconfigtemplates
  verbs:
  - get
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - clusters
  verbs:
  - list
  - watch
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - machinedeployments
  verbs:
  - get
- apiGroups:
  - cluster.x-k8s.io
  resources:
  - machines
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - controlplane.cluster.x-k8s.io
  resources:
  - k0scontrolplanes
  - k0smotroncontrolplanes
  verbs:
  - get
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-manager
  namespace: {{ .Values.namespace | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-manager
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: k0smotron-bootstrap-in-place-manager
subjects:
- kind: ServiceAccount
  name: k0smotron-bootstrap-in-place-manager
  namespace: {{ .Values.namespace | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-leader-election
  namespace: {{ .Values.namespace | quote }}
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - k0smotron-bootstrap-in-place
  resources:
  - leases
  verbs:
  - get
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-leader-election
  namespace: {{ .Values.namespace | quote }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: k0smotron-bootstrap-in-place-leader-election
subjects:
- kind: ServiceAccount
  name: k0smotron-bootstrap-in-place-manager
  namespace: {{ .Values.namespace | quote }}
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-hooks
  namespace: {{ .Values.namespace | quote }}
spec:
  ports:
  - port: 443
    protocol: TCP
    targetPort: hooks
  selector:
    control-plane: in-place
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-issuer
  namespace: {{ .Values.namespace | quote }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-cert
  namespace: {{ .Values.namespace | quote }}
spec:
  dnsNames:
  - k0smotron-bootstrap-in-place-hooks.{{ .Values.namespace }}.svc
  issuerRef:
    kind: Issuer
    name: k0smotron-bootstrap-in-place-issuer
  secretName: k0smotron-bootstrap-in-place-cert
---
apiVersion: runtime.cluster.x-k8s.io/v1beta2
kind: ExtensionConfig
metadata:
  annotations:
    runtime.cluster.x-k8s.io/inject-ca-from-secret: {{ .Values.namespace }}/k0smotron-bootstrap-in-place-cert
  labels:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
  name: k0smotron-bootstrap-in-place-workers
spec:
  clientConfig:
    service:
      name: k0smotron-bootstrap-in-place-hooks
      namespace: {{ .Values.namespace | quote }}
      port: 443
  namespaceSelector:
    matchExpressions:
    - key: k0smotron.io/in-place-extension
      operator: NotIn
      values:
      - disabled
{{- end }}
