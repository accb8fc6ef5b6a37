package operator

import (
	"context"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	check := func(context.Context) (bool, error) { return holds(), nil }
	if wait.PollUntilContextTimeout(t.Context(), 20*time.Millisecond, 30*time.Second, true, check) != nil {
		t.Fatal("timed out: " + what)
	}
}

// start runs the operator against the cluster of $KUBECONFIG, and returns a client without a cache.
func start(t *testing.T) client.Client {
	ctrl.SetLogger(zap.New())
	env := &envtest.Environment{
		UseExistingCluster:    new(true),
		CRDDirectoryPaths:     []string{"greetings.yaml"},
		WebhookInstallOptions: envtest.WebhookInstallOptions{Paths: []string{"webhooks.yaml"}},
	}
	config, err := env.Start()
	must(t, err)
	t.Cleanup(func() { must(t, env.Stop()) })

	hooks := env.WebhookInstallOptions
	server := webhook.NewServer(webhook.Options{Host: hooks.LocalServingHost, Port: hooks.LocalServingPort, CertDir: hooks.LocalServingCertDir})
	manager, err := ctrl.NewManager(config, ctrl.Options{WebhookServer: server, Metrics: metrics.Options{BindAddress: "0"}})
	must(t, err)
	must(t, Setup(manager))
	stopped := make(chan error)
	go func() { stopped <- manager.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-stopped) })
	eventually(t, "the webhook listens", func() bool { return server.StartedChecker()(nil) == nil })

	direct, err := client.New(config, client.Options{Scheme: manager.GetScheme()})
	must(t, err)
	return direct
}

func TestGreetings(t *testing.T) {
	cluster, ctx := start(t), t.Context()
	get := func(object client.Object) error { return cluster.Get(ctx, client.ObjectKeyFromObject(object), object) }
	gone := func(object client.Object) func() bool {
		return func() bool { return errors.IsNotFound(get(object)) }
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "greetings"}}
	must(t, cluster.Create(ctx, namespace))
	greet := func(name string) (*Greeting, *corev1.ConfigMap) {
		key := metav1.ObjectMeta{Namespace: namespace.Name, Name: name}
		greeting, text := &Greeting{ObjectMeta: key, Spec: GreetingSpec{To: name}}, &corev1.ConfigMap{ObjectMeta: key}
		must(t, cluster.Create(ctx, greeting))
		eventually(t, "Ready", func() bool {
			return get(greeting) == nil && meta.IsStatusConditionTrue(greeting.Status.Conditions, "Ready")
		})
		must(t, get(text))
		return greeting, text
	}

	greeting, text := greet("world")
	if text.Data["text"] != "Hello, world!\n" {
		t.Errorf("with the defaults of webhook and schema, the text is %q", text.Data["text"])
	}
	greeting.Spec.Times = 2
	must(t, cluster.Update(ctx, greeting))
	eventually(t, "the text follows", func() bool { return get(text) == nil && strings.Count(text.Data["text"], "!") == 2 })

	err := cluster.Patch(ctx, greeting, client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"to":"moon"}}`)))
	if !errors.IsInvalid(err) {
		t.Errorf("a change that the rule forbids gives %v", err)
	}

	// An API server alone does neither of these.
	must(t, cluster.Delete(ctx, greeting))
	eventually(t, "the ConfigMap goes with its owner", gone(text))
	greeting, _ = greet("moon")
	must(t, cluster.Delete(ctx, namespace))
	eventually(t, "the namespace goes", gone(namespace))
	eventually(t, "its Greeting goes", gone(greeting))
}
