package k8s

import (
	"fmt"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	"k8s.io/kubernetes/pkg/apis/apps"
	_ "k8s.io/kubernetes/pkg/apis/apps/install" // registers kinds, defaults and conversions
	appsvalidation "k8s.io/kubernetes/pkg/apis/apps/validation"
	"k8s.io/kubernetes/pkg/apis/core"
	_ "k8s.io/kubernetes/pkg/apis/core/install" // registers kinds, defaults and conversions
	corevalidation "k8s.io/kubernetes/pkg/apis/core/validation"
	"k8s.io/kubernetes/pkg/apis/networking"
	_ "k8s.io/kubernetes/pkg/apis/networking/install" // registers kinds, defaults and conversions
	networkingvalidation "k8s.io/kubernetes/pkg/apis/networking/validation"
)

// Validate applies defaults to a copy of object and validates it, using the API server's own
// code. For a Job, it validates only the pod template, because the server generates other
// required fields.
func Validate(object runtime.Object) error {
	object = object.DeepCopyObject()
	legacyscheme.Scheme.Default(object)
	if o, ok := object.(metav1.Object); ok && o.GetNamespace() == "" {
		o.SetNamespace("default")
	}
	var errs field.ErrorList
	switch o := object.(type) {
	case *appsv1.Deployment:
		d := new(apps.Deployment)
		if err := legacyscheme.Scheme.Convert(o, d, nil); err != nil {
			return err
		}
		errs = appsvalidation.ValidateDeployment(d, corevalidation.GetValidationOptionsFromPodTemplate(&d.Spec.Template, nil))
	case *appsv1.StatefulSet:
		s := new(apps.StatefulSet)
		if err := legacyscheme.Scheme.Convert(o, s, nil); err != nil {
			return err
		}
		errs = appsvalidation.ValidateStatefulSet(s, appsvalidation.StatefulSetValidationOptions{}, corevalidation.GetValidationOptionsFromPodTemplate(&s.Spec.Template, nil))
	case *batchv1.Job:
		one := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: o.Name, Labels: o.Spec.Template.Labels, Annotations: o.Spec.Template.Annotations}, Spec: o.Spec.Template.Spec}
		return Validate(one)
	case *corev1.Pod:
		p := new(core.Pod)
		if err := legacyscheme.Scheme.Convert(o, p, nil); err != nil {
			return err
		}
		errs = corevalidation.ValidatePodCreate(p, corevalidation.GetValidationOptionsFromPodSpecAndMeta(&p.Spec, nil, &p.ObjectMeta, nil))
	case *corev1.Service:
		s := new(core.Service)
		if err := legacyscheme.Scheme.Convert(o, s, nil); err != nil {
			return err
		}
		errs = corevalidation.ValidateServiceCreate(s)
	case *corev1.ConfigMap:
		c := new(core.ConfigMap)
		if err := legacyscheme.Scheme.Convert(o, c, nil); err != nil {
			return err
		}
		errs = corevalidation.ValidateConfigMap(c)
	case *corev1.PersistentVolumeClaim:
		c := new(core.PersistentVolumeClaim)
		if err := legacyscheme.Scheme.Convert(o, c, nil); err != nil {
			return err
		}
		errs = corevalidation.ValidatePersistentVolumeClaim(c, corevalidation.ValidationOptionsForPersistentVolumeClaimCreate())
	case *networkingv1.NetworkPolicy:
		n := new(networking.NetworkPolicy)
		if err := legacyscheme.Scheme.Convert(o, n, nil); err != nil {
			return err
		}
		errs = networkingvalidation.ValidateNetworkPolicy(n, networkingvalidation.NetworkPolicyValidationOptions{})
	case *networkingv1.Ingress:
		i := new(networking.Ingress)
		if err := legacyscheme.Scheme.Convert(o, i, nil); err != nil {
			return err
		}
		errs = networkingvalidation.ValidateIngressCreate(i)
	case *monitoringv1.PodMonitor, *monitoringv1.PrometheusRule: // strict decoding is the only check
	default:
		return fmt.Errorf("unsupported manifest type %T", object)
	}
	return errs.ToAggregate()
}
