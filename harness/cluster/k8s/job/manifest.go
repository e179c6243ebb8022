package job

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"cartwheel/harness/cluster/k8s/kube"
)

const (
	// IndexVariable is the environment variable that holds a pod's index, counted from 0.
	IndexVariable = "JOB_COMPLETION_INDEX"
	// Scratch is the only folder to which a pod can write.
	Scratch = "/tmp"
)

const (
	retriesPerIndex  = 3  // for each index; evictions do not count
	failedIndexesMax = 10 // failed indexes after which the whole Job fails
	bytesPerCore     = 512 << 20
	nobodyUID        = 65534
	containerName    = "cartwheel"
)

type object = map[string]any

func (o Options) manifest(run kube.Run) object {
	return object{
		"apiVersion": "batch/v1",
		"kind":       "Job",
		"metadata":   run.Meta(o.Name),
		"spec": object{
			"completionMode":       "Indexed",
			"completions":          o.Count,
			"parallelism":          min(o.Parallelism, o.Count),
			"backoffLimitPerIndex": retriesPerIndex,
			"maxFailedIndexes":     min(failedIndexesMax, o.Count),
			"podFailurePolicy": object{"rules": []object{{
				"action":          "Ignore",
				"onPodConditions": []object{{"type": corev1.DisruptionTarget, "status": "True"}},
			}}},
			"template": corev1.PodTemplateSpec{ObjectMeta: run.Meta(""), Spec: o.podSpec()},
		},
	}
}

// podSpec meets the Pod Security Standard "restricted".
func (o Options) podSpec() corev1.PodSpec {
	command := []string{kube.Program}
	for _, arg := range o.Args {
		command = append(command, strings.ReplaceAll(arg, "$", "$$")) // or $(NAME) is expanded
	}

	cores := int64(o.Cores)
	return corev1.PodSpec{
		RestartPolicy:                corev1.RestartPolicyNever,
		NodeSelector:                 map[string]string{corev1.LabelArchStable: o.Image.Arch},
		AutomountServiceAccountToken: new(false),
		// A service named cartwheel would set CARTWHEEL_* variables, which are read as flags.
		EnableServiceLinks: new(false),
		Volumes: []corev1.Volume{{
			Name:     "scratch",
			EmptyDir: &corev1.EmptyDirVolumeSource{},
		}},
		Containers: []corev1.Container{{
			Name: containerName, Image: o.Image.Name, ImagePullPolicy: o.Image.Pull, Command: command,
			VolumeMounts: []corev1.VolumeMount{{Name: "scratch", MountPath: Scratch}},
			Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{
				corev1.ResourceCPU:    *resource.NewQuantity(cores, resource.DecimalSI),
				corev1.ResourceMemory: *resource.NewQuantity(cores*bytesPerCore, resource.BinarySI),
			}},
			TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
			SecurityContext: &corev1.SecurityContext{
				RunAsNonRoot:             new(true),
				RunAsUser:                new(int64(nobodyUID)),
				AllowPrivilegeEscalation: new(false),
				ReadOnlyRootFilesystem:   new(true),
				Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				SeccompProfile:           &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
		}},
	}
}
