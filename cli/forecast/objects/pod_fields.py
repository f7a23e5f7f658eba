"""What each field of a pod's spec means for where its replacement can run. No I/O.

A field has a bearing if the scheduler filters nodes by it, or if only some kubelets can start a
pod with it. The forecast assumes that every node can pull the images and reach network storage.

Sources: pkg/scheduler/framework/plugins and pkg/kubelet/lifecycle of Kubernetes 1.37.2, and
nodedeclaredfeatures of its component-helpers.
"""

from typing import Any, Final

from msgspec import structs

from cli.forecast.objects.fields import (
    EVALUATED,
    NO_BEARING,
    UNCHECKED,
    Only,
    Table,
    find_gaps,
    no_bearing,
)
from drain.objects.pod import Pod
from rules.model.api import ApiType
from rules.model.decode import Encoded, decode

DEFAULT_SCHEDULER: Final = "default-scheduler"
_REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"
_SET_OPERATORS: Final = ("In", "NotIn", "Exists", "DoesNotExist")

_LABEL_SELECTOR: Final[Table] = {
    "matchLabels": EVALUATED,
    "matchExpressions": {"key": EVALUATED, "operator": Only(_SET_OPERATORS), "values": EVALUATED},
}
_NODE_REQUIREMENT: Final[Table] = {
    "key": EVALUATED,
    "operator": Only((*_SET_OPERATORS, "Gt", "Lt")),
    "values": EVALUATED,
}
_NODE_SELECTOR: Final[Table] = {
    "nodeSelectorTerms": {"matchExpressions": _NODE_REQUIREMENT, "matchFields": _NODE_REQUIREMENT},
}
_ANTI_AFFINITY_TERM: Final[Table] = {
    "topologyKey": EVALUATED,
    "labelSelector": _LABEL_SELECTOR,
    "namespaces": EVALUATED,
    "namespaceSelector": _LABEL_SELECTOR,
    # The API server merges these two into the labelSelector of each pod.
    "matchLabelKeys": EVALUATED,
    "mismatchLabelKeys": EVALUATED,
}
_AFFINITY: Final[Table] = {
    "nodeAffinity": {_REQUIRED: _NODE_SELECTOR, _PREFERRED: NO_BEARING},
    "podAffinity": {_REQUIRED: UNCHECKED, _PREFERRED: NO_BEARING},
    "podAntiAffinity": {_REQUIRED: _ANTI_AFFINITY_TERM, _PREFERRED: NO_BEARING},
}
_SPREAD_CONSTRAINT: Final[Table] = {
    "topologyKey": EVALUATED,
    "labelSelector": _LABEL_SELECTOR,
    "matchLabelKeys": EVALUATED,
    "maxSkew": EVALUATED,
    "minDomains": EVALUATED,
    "nodeAffinityPolicy": Only(("Honor", "Ignore")),
    "nodeTaintsPolicy": Only(("Honor", "Ignore")),
    "whenUnsatisfiable": Only(("DoNotSchedule", "ScheduleAnyway")),
}
_TOLERATION: Final[Table] = {
    "key": EVALUATED,
    "operator": Only(("Equal", "Exists", "Gt", "Lt")),
    "value": EVALUATED,
    "effect": Only(("NoSchedule", "PreferNoSchedule", "NoExecute")),
    "tolerationSeconds": NO_BEARING,
}

_RESOURCES: Final[Table] = {
    "requests": EVALUATED,
    "limits": EVALUATED,
    "claims": NO_BEARING,  # it only refers to the pod's resourceClaims
}
_PROFILE: Final[Table] = {
    "type": Only(("RuntimeDefault", "Unconfined")),
    "localhostProfile": NO_BEARING,  # it only goes with the type Localhost
}
_SHARED_SECURITY: Final[Table] = {
    "appArmorProfile": _PROFILE,
    "seccompProfile": _PROFILE,
    "windowsOptions": {
        "hostProcess": Only((False,)),
        **no_bearing("gmsaCredentialSpec", "gmsaCredentialSpecName", "runAsUserName"),
    },
    **no_bearing("runAsGroup", "runAsNonRoot", "runAsUser", "seLinuxOptions"),
}
_CONTAINER: Final[Table] = {
    "resources": _RESOURCES,
    "restartPolicy": EVALUATED,
    "restartPolicyRules": {"action": Only(("Restart",)), "exitCodes": NO_BEARING},
    "ports": {
        "hostIP": EVALUATED,
        "hostPort": EVALUATED,
        "protocol": EVALUATED,
        **no_bearing("containerPort", "name"),
    },
    "securityContext": {
        **_SHARED_SECURITY,
        **no_bearing("allowPrivilegeEscalation", "capabilities", "privileged", "procMount"),
        "readOnlyRootFilesystem": NO_BEARING,
    },
    "volumeMounts": {
        "bindMountOptions": UNCHECKED,
        "recursiveReadOnly": Only(("Disabled", "IfPossible")),
        **no_bearing("mountPath", "mountPropagation", "name", "readOnly", "subPath", "subPathExpr"),
    },
    "imagePullPolicy": Only(("Always", "IfNotPresent")),
    **no_bearing("name", "image", "command", "args", "workingDir", "env", "envFrom"),
    **no_bearing("lifecycle", "livenessProbe", "readinessProbe", "startupProbe", "resizePolicy"),
    **no_bearing("stdin", "stdinOnce", "tty", "terminationMessagePath", "terminationMessagePolicy"),
    "volumeDevices": NO_BEARING,
}

_FILES: Final[Table] = no_bearing("defaultMode", "defaultUser", "items")
IN_TREE_DRIVERS: Final = (
    *("awsElasticBlockStore", "azureDisk", "azureFile", "cephfs", "cinder", "fc", "flexVolume"),
    *("flocker", "gcePersistentDisk", "gitRepo", "glusterfs", "iscsi", "photonPersistentDisk"),
    *("portworxVolume", "quobyte", "rbd", "scaleIO", "storageos", "vsphereVolume"),
)
_VOLUME: Final[Table] = {
    "name": NO_BEARING,
    "persistentVolumeClaim": {"claimName": EVALUATED, "readOnly": NO_BEARING},
    "csi": {
        "driver": EVALUATED,
        **no_bearing("fsType", "nodePublishSecretRef", "readOnly", "volumeAttributes"),
    },
    "configMap": {**_FILES, **no_bearing("name", "optional")},
    "secret": {**_FILES, **no_bearing("secretName", "optional")},
    "downwardAPI": _FILES,
    "projected": {
        "sources": {
            "clusterTrustBundle": UNCHECKED,
            "podCertificate": UNCHECKED,
            **no_bearing("configMap", "downwardAPI", "secret", "serviceAccountToken"),
        },
        **no_bearing("defaultMode", "defaultUser"),
    },
    "emptyDir": no_bearing("medium", "mode", "sizeLimit"),
    "nfs": no_bearing("path", "readOnly", "server"),
    "hostPath": {"path": NO_BEARING, "type": Only(("DirectoryOrCreate", "FileOrCreate"))},
    "ephemeral": UNCHECKED,
    "image": UNCHECKED,
    **dict.fromkeys(IN_TREE_DRIVERS, UNCHECKED),
}

POD_SPEC: Final[Table] = {
    "nodeName": EVALUATED,
    "nodeSelector": EVALUATED,
    "affinity": _AFFINITY,
    "tolerations": _TOLERATION,
    "topologySpreadConstraints": _SPREAD_CONSTRAINT,
    "containers": _CONTAINER,
    "initContainers": _CONTAINER,
    "resources": _RESOURCES,
    "overhead": EVALUATED,
    "volumes": _VOLUME,
    "os": {"name": EVALUATED},
    "hostNetwork": EVALUATED,  # the API server turns the pod's ports into host ports
    "priority": EVALUATED,
    "priorityClassName": EVALUATED,
    "preemptionPolicy": Only(("PreemptLowerPriority", "Never")),
    "schedulerName": Only((DEFAULT_SCHEDULER,)),
    "schedulingGates": UNCHECKED,
    "schedulingGroup": UNCHECKED,
    "resourceClaims": UNCHECKED,
    "runtimeClassName": UNCHECKED,
    "hostUsers": Only((True,)),
    "securityContext": {
        **_SHARED_SECURITY,
        "supplementalGroupsPolicy": Only(("Merge",)),
        "sysctls": UNCHECKED,
        **no_bearing("fsGroup", "fsGroupChangePolicy", "seLinuxChangePolicy", "supplementalGroups"),
    },
    "ephemeralContainers": NO_BEARING,  # a replacement has none
    **no_bearing("activeDeadlineSeconds", "restartPolicy", "terminationGracePeriodSeconds"),
    **no_bearing("automountServiceAccountToken", "serviceAccount", "serviceAccountName"),
    **no_bearing("dnsConfig", "dnsPolicy", "enableServiceLinks", "hostAliases", "subdomain"),
    **no_bearing("hostname", "hostnameOverride", "setHostnameAsFQDN"),
    **no_bearing("hostIPC", "hostPID", "shareProcessNamespace"),
    **no_bearing("evictionResponders", "imagePullSecrets", "readinessGates"),
}


class _WholeSpec(ApiType):
    spec: dict[str, Any] = {}


def decode_pod(document: Encoded) -> Pod:
    """Decode a pod, and record the fields of its spec that the forecast does not evaluate."""
    pod = decode(Pod, document)
    gaps = find_gaps(POD_SPEC, decode(_WholeSpec, document).spec)
    return structs.replace(pod, gaps=gaps) if gaps else pod
