{{- define "nacos-core.name" -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride -}}
{{- else if contains $name .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "nacos-core.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- /* A version as the value of a label. Flux appends +REVISION to versions. */ -}}
{{- define "nacos-core.label" -}}
{{- . | replace "+" "_" | trunc 63 | trimAll "-_." | quote -}}
{{- end -}}

{{- define "nacos-core.labels" -}}
{{ include "nacos-core.selector" . }}
app.kubernetes.io/version: {{ include "nacos-core.label" .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ include "nacos-core.label" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end -}}

{{- /* The given annotations, and one that keeps Linkerd from spreading the calls of a connection over pods. */ -}}
{{- define "nacos-core.annotations" -}}
{{- mergeOverwrite (dict "config.linkerd.io/opaque-ports" "9848,9849") (. | default dict) | toYaml -}}
{{- end -}}

{{- define "nacos-core.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end -}}

{{- /* The protocol of port 8848. */ -}}
{{- define "nacos-core.protocol" -}}
{{- if not .Values.tls.secret -}}
http
{{- else if eq (toString .Values.settings.tls) "optional" -}}
tcp
{{- else -}}
https
{{- end -}}
{{- end -}}

{{- /* The defaults are here, because `helm upgrade --reuse-values` takes no new ones from values.yaml. */ -}}
{{- define "nacos-core.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" -}}
{{- $_ := set $context "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- if not (or .Values.platformAssignsIds (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
{{- $context = merge $context (dict "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001) -}}
{{- end -}}
{{- range $name, $value := .Values.podSecurityContext -}}
{{- $context = ternary (omit $context $name) (set $context $name $value) (kindIs "invalid" $value) -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "nacos-core.secret" -}}
{{- default (include "nacos-core.name" .) .Values.auth.existingSecret -}}
{{- end -}}

{{- /* The mode of mounted secrets. They belong to root, so the node needs fsGroup, or else the right of all users. */ -}}
{{- define "nacos-core.secretMode" -}}
{{- $own := .Values.podSecurityContext | default dict -}}
{{- ternary "0444" "0440" (and (hasKey $own "fsGroup") (kindIs "invalid" $own.fsGroup)) -}}
{{- end -}}

{{- define "nacos-core.resources" -}}
{{- $resources := deepCopy (.Values.resources | default dict) -}}
{{- with ($resources.limits).memory -}}
{{- $_ := set $resources "requests" (merge ($resources.requests | default dict) (dict "memory" .)) -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end -}}

{{- /* The options of the node as YAML: those of settings, and those of extraEnv with a plain value. */ -}}
{{- define "nacos-core.options" -}}
{{- $options := deepCopy (.Values.settings | default dict) -}}
{{- range .Values.extraEnv -}}
{{- if hasPrefix "NACOS_CORE_" .name -}}
{{- $_ := set $options (trimPrefix "NACOS_CORE_" .name | lower | replace "_" "-") (.value | default "") -}}
{{- end -}}
{{- end -}}
{{- toYaml $options -}}
{{- end -}}

{{- define "nacos-core.dnsPort" -}}
{{- get (include "nacos-core.options" . | fromYaml) "dns-port" -}}
{{- end -}}

{{- /* Refuse values with which no pod would become ready, or data would be lost. */ -}}
{{- define "nacos-core.checkValues" -}}
{{- $options := include "nacos-core.options" . | fromYaml -}}
{{- range $name, $fixed := dict "port" "8848" "peer-port" "9849" -}}
{{- if ne (get $options $name | toString | default $fixed) $fixed -}}
{{- fail (printf "the setting %s must be %s, which the probes, the Services and the NetworkPolicy use: remove it" $name $fixed) -}}
{{- end -}}
{{- end -}}
{{- if get $options "tls-client-ca" -}}
{{- fail "the setting tls-client-ca is not supported, because probes have no client certificate: restrict the clients with networkPolicy.clients" -}}
{{- end -}}
{{- if and (get $options "tls-cert") (not .Values.tls.secret) (ne (get $options "tls" | toString) "optional") -}}
{{- fail "the setting tls-cert would refuse the probes: use tls.secret instead" -}}
{{- end -}}
{{- with include "nacos-core.dnsPort" . -}}
{{- if or (lt (int .) 1) (gt (int .) 65535) (has . (list "8848" "9848" "9849")) -}}
{{- fail (printf "the setting dns-port=%s must be a fixed port that the node does not use otherwise, such as 8853" .) -}}
{{- end -}}
{{- end -}}
{{- if and (.Values.encryption).secret (hasKey $options "data-key-file") -}}
{{- fail "encryption.secret and the setting data-key-file both name a key file: remove one of them" -}}
{{- end -}}
{{- if and .Values.maintenance (not .Values.persistence.enabled) -}}
{{- fail "maintenance=true stops all nodes, so it would lose all data: it needs persistence.enabled=true" -}}
{{- end -}}
{{- end -}}

{{- /* Whether the pod with this name is ready: "true" or "". Without a cluster, lookup finds nothing. */ -}}
{{- define "nacos-core.isReady" -}}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" .namespace .pod) -}}
{{- if and (eq .type "Ready") (eq .status "True") }}true{{ end -}}
{{- end -}}
{{- end -}}

{{- /* The size of the running StatefulSet; 0 if there is none. */ -}}
{{- define "nacos-core.runningCount" -}}
{{- dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "nacos-core.name" .)) -}}
{{- end -}}

{{- /* Refuse a smaller size that is only a side effect: of `kubectl scale`, or of an upgrade that forgot its values. */ -}}
{{- define "nacos-core.checkSize" -}}
{{- $count := int .Values.replicaCount -}}
{{- $running := include "nacos-core.runningCount" . | int -}}
{{- if lt $count $running -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "nacos-core.name" .) -}}
{{- $lastCount := dig "metadata" "annotations" "nacos-core/replica-count" "" $set -}}
{{- $cause := "" -}}
{{- range dig "spec" "template" "spec" "containers" list $set -}}
{{- if and (eq .name "nacos-core") (ne .image (include "nacos-core.image" $)) (gt $count 0) -}}
{{- $cause = "while it changes the image" -}}
{{- end -}}
{{- end -}}
{{- $isScaled := eq $lastCount (toString $count) -}}
{{- if not $lastCount -}}
{{- /* Charts before 0.5.0 have not noted their size. */ -}}
{{- range dig "metadata" "managedFields" list $set -}}
{{- $isScaled = or $isScaled (eq (get . "subresource") "scale") -}}
{{- end -}}
{{- end -}}
{{- if $isScaled -}}
{{- $cause = "because it was scaled without Helm" -}}
{{- end -}}
{{- if $cause -}}
{{- fail (printf "this upgrade would shrink the cluster from %d to %d members %s: add --set replicaCount=%d. To shrink it, change replicaCount in a later upgrade" $running $count $cause $running) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /*
Refuse a smaller size at which the remaining pods have no ready majority, and an upgrade that would stop a pod while
another one is down. Kubernetes replaces pods from the highest number downwards, and ignores those with lower numbers.
From 1.37 on it replaces unready pods first, unless its gate MaxUnavailableStatefulSet is off. Then the API server adds
no maxUnavailable to the strategy.
*/ -}}
{{- define "nacos-core.checkPods" -}}
{{- $name := include "nacos-core.name" . -}}
{{- $count := int .Values.replicaCount -}}
{{- $running := include "nacos-core.runningCount" . | int -}}
{{- $unready := list -}}
{{- $endangered := list -}}
{{- range until (min $count $running | int) -}}
{{- $pod := printf "%s-%d" $name . -}}
{{- if include "nacos-core.isReady" (dict "namespace" $.Release.Namespace "pod" $pod) -}}
{{- $endangered = $unready -}}
{{- else -}}
{{- $unready = append $unready $pod -}}
{{- end -}}
{{- end -}}
{{- if and (gt $count 0) (lt $count $running) (ge (mul 2 (len $unready)) $count) -}}
{{- fail (printf "replicaCount=%d would stop all writes, because the remaining pods have no ready majority: repair %s first" $count (join ", " $unready)) -}}
{{- end -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $strategy := dig "spec" "updateStrategy" "rollingUpdate" (dict "maxUnavailable" 1) $set -}}
{{- $waits := and (semverCompare ">=1.37.0-0" .Capabilities.KubeVersion.Version) (eq (toString $strategy.maxUnavailable) "1") -}}
{{- if and $endangered (not $waits) (not .Values.maintenance) (ne (int .Values.forceRevision) .Release.Revision) -}}
{{- fail (printf "an upgrade can stop a ready pod while another one is down: repair %s first. If this upgrade is the repair, or changes no pod, add --set forceRevision=%d" (join ", " $endangered) .Release.Revision) -}}
{{- end -}}
{{- end -}}

{{- /* The networks that the balancers of the members admit, as JSON. */ -}}
{{- define "nacos-core.sourceRanges" -}}
{{- $ranges := list -}}
{{- range .Values.networkPolicy.otherSite -}}
{{- with (.ipBlock).cidr -}}
{{- $ranges = append $ranges . -}}
{{- end -}}
{{- end -}}
{{- if not $ranges -}}
{{- fail "site.serviceType=LoadBalancer would open the members to everyone: name the network of the other site as an ipBlock in networkPolicy.otherSite, also if the NetworkPolicy is off" -}}
{{- end -}}
{{- $ranges = concat $ranges (.Values.site.ownRanges | default list) | uniq -}}
{{- range $ranges -}}
{{- if hasSuffix "/0" . -}}
{{- fail (printf "the range %s would open the members to everyone: name only the networks of the two sites in networkPolicy.otherSite and site.ownRanges" .) -}}
{{- end -}}
{{- end -}}
{{- toJson $ranges -}}
{{- end -}}

{{- /* Refuse values with which the sites would not form one cluster. */ -}}
{{- define "nacos-core.checkSite" -}}
{{- $site := .Values.site | default dict -}}
{{- if and (or $site.standby $site.join) (not (and $site.standby $site.join $site.name $site.domain)) -}}
{{- fail "a standby needs all of site.name, site.standby=true, site.join and site.domain" -}}
{{- end -}}
{{- if and $site.standby (not .Values.auth.existingSecret) -}}
{{- fail "a standby needs the secrets of the other site: copy its Secret, and name the copy in auth.existingSecret" -}}
{{- end -}}
{{- if and $site.serviceType (not $site.domain) -}}
{{- fail "site.serviceType needs site.domain, in which DNS has the names of these Services" -}}
{{- end -}}
{{- if and $site.domain .Values.networkPolicy.enabled (not .Values.networkPolicy.otherSite) -}}
{{- fail "the NetworkPolicy would keep the other site from port 9849: set networkPolicy.otherSite" -}}
{{- end -}}
{{- $options := include "nacos-core.options" . | fromYaml -}}
{{- range $option, $value := dict "site" $site.name "standby" $site.standby "join" $site.join -}}
{{- if and $value (hasKey $options $option) -}}
{{- fail (printf "the values of site already give the setting %s: remove that setting" $option) -}}
{{- end -}}
{{- end -}}
{{- end -}}
