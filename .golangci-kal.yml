# Additional lint rules for API types.
version: "2"
run:
  relative-path-mode: gitroot
  allow-parallel-runners: true
linters:
  default: none
  enable: [kubeapilinter]
  settings:
    custom:
      kubeapilinter:
        type: module
        description: checks types against the Kubernetes API conventions
        settings:
          linters:
            disable: ["*"]
            enable:
              - commentstart
              - conditions
              - conflictingmarkers
              - defaultorrequired
              - duplicatemarkers
              - forbiddenmarkers
              - integers
              - jsontags
              - maxlength
              - nobools
              - nodurations
              - nofloats
              - nomaps
              - nonullable
              - nophase
              - noreferences
              - notimestamp
              - optionalfields
              - optionalorrequired
              - requiredfields
              - ssatags
              - statusoptional
              - statussubresource
              - uniquemarkers
          lintersConfig:
            conflictingmarkers:
              conflicts:
                - name: default_vs_required
                  sets: [[default, "kubebuilder:default"], [required, "kubebuilder:validation:Required", "k8s:required"]]
                  description: a field with a default cannot be required
            # Schema defaults are indistinguishable from user input once stored, and cannot be changed later.
            forbiddenmarkers:
              markers: [{identifier: "kubebuilder:default"}, {identifier: default}]
            conditions: {isFirstField: Warn, usePatchStrategy: Forbid, useProtobuf: Forbid}
            optionalfields:
              pointers: {preference: WhenRequired, policy: SuggestFix}
              omitempty: {policy: SuggestFix}
  exclusions:
    generated: strict
    paths: ['_test\.go$']
    rules:
      # The Cluster API contract defines these fields as booleans.
      - linters: [kubeapilinter]
        text: 'nobools: field \w+\.(DataSecretCreated|ControlPlaneInitialized|Provisioned|ExternalManagedControlPlane) '
      # These fields are booleans for compatibility with upstream manifests.
      - linters: [kubeapilinter]
        text: 'nobools: field \w+\.(PreInstalledK0s|UseSystemHostname|Append|LockPassword|Enabled|Layout|Overwrite) '
      # Helm charts for upstream set these fields to an empty string, which means the same as omitting them.
      - linters: [kubeapilinter]
        text: 'optionalfields: field \w+\.(Version|K0sInstallDir|WorkingDir|DownloadURL|Permissions|AdditionalConfig) has a valid zero value'
      # Throughout the API, an empty object means the same as an omitted one. Validation cannot be added to imported types
      # such as resources, object metadata, claims and quantities.
      - linters: [kubeapilinter]
        text: '(optional|required)fields: field \S+ has a valid zero value \((\{"": )*\{\}+\)' # "": inlined
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
