package k8s

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// The journal must be on a shared volume, so that it outlives its pod.
func TestJournalHasAVolume(t *testing.T) {
	m, err := Build("testdata/journal")
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Claims) != 1 || !slices.Equal(m.Claims[0].Spec.AccessModes, []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}) {
		t.Errorf("claims %+v", m.Claims)
	}
	pod := m.Workloads[0].Template.Spec
	i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == "oncegate-journal" })
	if i < 0 || pod.Volumes[i].PersistentVolumeClaim == nil || pod.Volumes[i].PersistentVolumeClaim.ClaimName != m.Claims[0].Name {
		t.Fatalf("volumes %+v", pod.Volumes)
	}
	if pod.SecurityContext.FSGroup == nil {
		t.Error("oncegate's user can't write to the volume")
	}
	c := slices.IndexFunc(pod.InitContainers, func(c corev1.Container) bool { return c.Name == "oncegate" })
	oncegate := pod.InitContainers[c]
	e := slices.IndexFunc(oncegate.Env, func(e corev1.EnvVar) bool { return e.Name == "ONCEGATE_JOURNAL_DIR" })
	if e < 0 || !slices.ContainsFunc(oncegate.VolumeMounts, func(v corev1.VolumeMount) bool {
		return v.Name == "oncegate-journal" && v.MountPath == oncegate.Env[e].Value && !v.ReadOnly
	}) {
		t.Errorf("ONCEGATE_JOURNAL_DIR is not a writable mount: mounts %+v, env %+v", oncegate.VolumeMounts, oncegate.Env)
	}
}
