package operator

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Setup adds the kind, the controller and the webhook to a manager.
func Setup(manager ctrl.Manager) error {
	addKinds(manager.GetScheme())
	op := operator{manager.GetClient()}
	if err := ctrl.NewWebhookManagedBy(manager, &Greeting{}).WithDefaulter(op).Complete(); err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(manager).For(&Greeting{}).Owns(&corev1.ConfigMap{}).Complete(op)
}

type operator struct{ client.Client }

func (operator) Default(_ context.Context, greeting *Greeting) error {
	if greeting.Spec.Word == "" {
		greeting.Spec.Word = "Hello"
	}
	return nil
}

func (op operator) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	var greeting Greeting
	if err := op.Get(ctx, request.NamespacedName, &greeting); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	text := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: request.Namespace, Name: request.Name}}
	_, err := ctrl.CreateOrUpdate(ctx, op, text, func() error {
		line := greeting.Spec.Word + ", " + greeting.Spec.To + "!\n"
		text.Data = map[string]string{"text": strings.Repeat(line, greeting.Spec.Times)}
		return ctrl.SetControllerReference(&greeting, text, op.Scheme())
	})
	if err != nil {
		return ctrl.Result{}, err
	}
	ready := metav1.Condition{Type: "Ready", Status: "True", Reason: "Written", ObservedGeneration: greeting.Generation}
	if meta.SetStatusCondition(&greeting.Status.Conditions, ready) {
		err = op.Status().Update(ctx, &greeting)
	}
	return ctrl.Result{}, err
}
