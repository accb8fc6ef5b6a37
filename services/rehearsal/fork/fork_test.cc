#include "services/rehearsal/fork/fork.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "agents/kubelet/hollow_nodes.h"
#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/storage/csi.h"
#include "services/controllers/controllers.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/object_reads.h"
#include "services/scheduler/scheduler.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::rehearsal {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using store::testing::kind;
using store::testing::parse;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Texts = std::vector<std::string>;

// `container` and `spec` are further members, each with a leading comma.
std::string deployment(const std::string& name, int replicas, const std::string& container = "",
                       const std::string& spec = "", const std::string& annotations = "") {
  return fmt::format(
      R"({{"metadata":{{"name":"{0}"}},"spec":{{"replicas":{1},"selector":{{"matchLabels":{{"app":"{0}"}}}},
      "template":{{"metadata":{{"labels":{{"app":"{0}"}},"annotations":{{{4}}}}},
      "spec":{{"containers":[{{"name":"c","image":"{0}:1"{2}}}]{3}}}}}}}}})",
      name, replicas, container, spec, annotations);
}

constexpr const char* kRestart =
    R"({"spec":{"template":{"metadata":{"annotations":{"restartedAt":"now"}}}}})";
constexpr const char* kCrashes = R"("kubus.io/fake-exit":"1 after 2s")";

// The fixture is a cluster with real kubelets, and the source of its snapshots.
class Forks : public ::testing::Test, public inquiry::Source {
 protected:
  Forks() {
    for (const char* name : {"n1", "n2", "n3"}) add_node(name);
    w.world.run_for(seconds(20));
  }

  void add_node(const std::string& name) {
    bus::Ports ports = w.host(name).ports();
    auto& machine = machines[name] = std::make_unique<kubelet::HollowMachine>(ports.clock);
    kubelet::KubeletOptions options;
    options.client = w.client_options("kubelet:" + name);
    options.node = {name, "192.0.2." + name.substr(1), "v1", {}, "", "", ""};
    options.node.machine = kubelet::HollowOptions::hollow_machine();
    options.node.machine.hostname = name;
    options.node.machine.os_image = "test";
    kubelets[name] =
        std::make_unique<kubelet::Kubelet>(ports, machine->runtime, machine->network, options);
  }

  Result<kit::Answer> call(wire::RequestT request) override {
    // Other writers continue between the pages.
    w.world.run_for(between_calls);
    std::optional<Result<kit::Answer>> out;
    w.client("admin").call(std::move(request), [&](Result<kit::Answer> a) { out = std::move(a); });
    w.world.run_until([&] { return out.has_value(); });
    if (!*out) return *out;
    Status status = kit::status_of((*out)->outcome());
    return status ? *out : status.error();
  }
  const schema::Registry& kinds() const override { return store_ports.kinds; }
  int64_t now_ns() override { return store_ports.clock.wall_ns(); }

  void given(std::string_view resource, const std::string& object) {
    auto got = w.create(resource, kind(resource).namespaced ? "default" : "", object);
    ASSERT_TRUE(got) << got.message();
  }

  // Forks the cluster after that time.
  void fork_after(bus::Duration time, ForkOptions options = {}) {
    w.world.run_for(time);
    auto read = Snapshot::read(*this);
    ASSERT_TRUE(read) << read.error().message;
    snapshot = *read;
    auto opened = Fork::open(snapshot, std::move(options));
    ASSERT_TRUE(opened) << opened.error().message;
    fork = *std::move(opened);
    fork->on_event([this](const kit::EventView& event, const Object& previous) {
      EXPECT_EQ(event->type() == wire::EventType::Added, !previous);
      if (event.builtin_resource() == "problems" && event->type() == wire::EventType::Deleted)
        ended.push_back(event->name()->str());
    });
  }

  void send(wire::RequestT request) {
    auto answer = fork->admin().call(std::move(request));
    ASSERT_TRUE(answer) << answer.error().message;
    rest();
  }
  void rest() {
    Status status = fork->run_to_rest();
    ASSERT_TRUE(status) << status.error().message;
  }
  static ObjectKey key(std::string_view resource, const std::string& name) {
    return {&kind(resource), kind(resource).namespaced ? "default" : "", name};
  }
  void create(std::string_view resource, const std::string& object) {
    send(*kit::create_request(kind(resource), key(resource, "").ns, parse(object), {}));
  }
  void patch(std::string_view resource, const std::string& name, std::string_view text) {
    send(kit::merge_patch_request(key(resource, name), text, {}));
  }
  void remove(std::string_view resource, const std::string& name) {
    send(kit::delete_request(key(resource, name), std::nullopt, {}));
  }

  static std::vector<Object> all(inquiry::Source& source, std::string_view resource) {
    return *inquiry::read_objects(source, {&kind(resource)}, "", "", {});
  }
  Texts fields(std::string_view resource, std::string_view path) {
    Texts out;
    for (const Object& object : all(fork->admin(), resource))
      out.push_back(object.field(path).value_or(""));
    return out;
  }
  static Texts problems_of(inquiry::Source& source) {
    Texts out;
    for (const char* resource : {"problems", "clusterproblems"}) {
      for (const Object& problem : all(source, resource))
        out.push_back(fmt::format("{} {}", problem.name(),
                                  diagnosis::spec_of(problem)->reason()->string_view()));
    }
    return out;
  }
  Texts problems() { return problems_of(fork->admin()); }

  // Returns the changes since the snapshot, except those of Events and Leases.
  Texts changes() {
    Texts out;
    auto answer = fork->admin().call(kit::events_after_request({}, snapshot->revision()));
    for (const wire::Bytes* bytes : Elements(answer->outcome().events())) {
      const auto* event = flatbuffers::GetRoot<wire::Event>(bytes->bytes()->data());
      std::string resource = event->resource()->str();
      if (resource != "events" && resource != "leases")
        out.push_back(resource + "/" + event->name()->str() + " by " + event->actor()->str());
    }
    return out;
  }

  store::testing::StoreWorld w;
  bus::Ports store_ports = w.host("store").ports();
  scheduler::Scheduler scheduler{w.host("scheduler").ports(), {w.client_options("scheduler"), "s"}};
  controllers::Controllers controllers{w.host("controllers").ports(),
                                       {w.client_options("controllers"), "c"}};
  std::map<std::string, std::unique_ptr<kubelet::HollowMachine>> machines;
  std::map<std::string, std::unique_ptr<kubelet::Kubelet>> kubelets;
  bus::Duration between_calls{};
  std::shared_ptr<const Snapshot> snapshot;
  std::unique_ptr<Fork> fork;
  Texts ended;  // Problems
};

TEST_F(Forks, ClusterAtRestStaysAsItIsWithItsProblems) {
  given("deployments", deployment("web", 4));
  given("deployments", deployment("crash", 1, "", "", kCrashes));
  given("deployments", deployment("config", 1, R"(,"envFrom":[{"configMapRef":{"name":"x"}}])"));
  given("deployments", deployment("huge", 1, R"(,"resources":{"requests":{"cpu":"999"}})"));
  given("services",
        R"({"metadata":{"name":"web"},"spec":{"selector":{"app":"web"},"ports":[{"port":80}]}})");
  given("services",
        R"({"metadata":{"name":"none"},"spec":{"selector":{"a":"b"},"ports":[{"port":80}]}})");
  given(
      "cronjobs",
      R"({"metadata":{"name":"tick"},"spec":{"schedule":"0 23 * * *","jobTemplate":{"spec":{"template":
      {"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"tick:1"}]}}}}}})");
  w.world.run_for(seconds(10));
  kubelets.erase("n3");
  fork_after(minutes(20));
  ASSERT_TRUE(fork->run_for(std::chrono::hours(1)));
  EXPECT_THAT(changes(), IsEmpty());
  EXPECT_EQ(problems(), problems_of(*this));
  EXPECT_THAT(problems(),
              ::testing::IsSupersetOf({"deployment.config ConfigMissing",
                                       "deployment.crash Crashing", "deployment.huge Unschedulable",
                                       "service.none NoBackends", "node.n3 NodeLost"}));
}

TEST_F(Forks, SnapshotHasOneRevisionAndNoValuesOfSecrets) {
  given("secrets", R"({"metadata":{"name":"s"},"stringData":{"password":"hunter22"}})");
  given("deployments", deployment("web", 30));
  between_calls = std::chrono::milliseconds(20);
  fork_after(std::chrono::milliseconds(10));
  EXPECT_GT(w.store().state().committed().revision(), snapshot->revision());
  for (const schema::KindInfo* each : snapshot->kinds().kinds()) {
    for (const Object& object : snapshot->objects(*each)) {
      EXPECT_LE(object.revision(), snapshot->revision()) << object.key().str();
      EXPECT_THAT(std::string(as_text(object.bytes())), ::testing::Not(HasSubstr("hunter22")));
    }
  }
  // The rollout that was under way is complete.
  EXPECT_EQ(fields("pods", "status.phase"), Texts(30, "Running"));
  create(
      "deployments",
      deployment(
          "reads", 1,
          R"(,"env":[{"name":"A","valueFrom":{"secretKeyRef":{"name":"s","key":"password"}}}])"));
  EXPECT_THAT(problems(), IsEmpty());
}

TEST_F(Forks, RolloutReplacesPodsAndLeavesTheClusterAlone) {
  given("deployments", deployment("web", 3));
  fork_after(seconds(30));
  Texts before = fields("pods", "metadata.name");
  EXPECT_FALSE(fork->chose_at_random());
  patch("deployments", "web",
        R"({"spec":{"minReadySeconds":200,"template":{"metadata":{"labels":{"v":"2"}}}}})");
  EXPECT_EQ(fields("pods", "status.phase"), Texts(3, "Running"));
  EXPECT_THAT(fields("pods", "metadata.name"),
              ::testing::Each(::testing::Not(::testing::AnyOfArray(before))));
  Texts addresses = fields("pods", "status.podIP");
  EXPECT_EQ(std::set(addresses.begin(), addresses.end()).size(), 3u);
  EXPECT_TRUE(fork->chose_at_random());
  EXPECT_THAT(problems(), IsEmpty());
  EXPECT_EQ(w.get("deployments", "default", "web").at("spec.minReadySeconds"), nullptr);
  fork = *Fork::open(snapshot);
  EXPECT_EQ(fields("pods", "metadata.name"), before);
}

TEST_F(Forks, NewPodsFailAsOnRealKubelets) {
  given("configmaps", R"({"metadata":{"name":"m"},"data":{"a":"1"}})");
  fork_after(seconds(1));
  for (const std::string& object :
       {deployment(
            "key", 1,
            R"(,"env":[{"name":"B","valueFrom":{"configMapKeyRef":{"name":"m","key":"b"}}}])"),
        deployment("root", 1, R"(,"securityContext":{"runAsNonRoot":true,"runAsUser":0})"),
        deployment("user", 1, R"(,"securityContext":{"runAsNonRoot":true})"),
        deployment("init", 1, "", R"(,"initContainers":[{"name":"i","image":"NO NAME"}])"),
        deployment("late", 1, "", R"(,"schedulerName":"other")"),
        deployment("port", 2, R"(,"ports":[{"containerPort":80,"hostPort":80}])",
                   R"(,"nodeName":"n1")")}) {
    given("deployments", object);
    ASSERT_TRUE(fork->admin().call(
        *kit::create_request(kind("deployments"), "default", parse(object), {})));
  }
  rest();
  w.world.run_for(bus::Duration(fork->admin().now_ns() - now_ns()));
  EXPECT_EQ(problems(), problems_of(*this));
  EXPECT_THAT(problems(),
              ::testing::IsSupersetOf(
                  {"deployment.key ConfigMissing", "deployment.root CannotStart",
                   "deployment.init ImageUnavailable", "deployment.late Unschedulable"}));
}

TEST_F(Forks, PodsStartOnceTheirConfigurationExists) {
  given("deployments", deployment("old", 1, R"(,"envFrom":[{"configMapRef":{"name":"m"}}])"));
  fork_after(seconds(30));
  create("deployments",
         deployment("new", 1, "", R"(,"volumes":[{"name":"v","configMap":{"name":"m"}}])"));
  EXPECT_THAT(problems(),
              ElementsAre("deployment.new ConfigMissing", "deployment.old ConfigMissing"));
  create("configmaps", R"({"metadata":{"name":"m"}})");
  EXPECT_THAT(problems(), IsEmpty());
}

TEST_F(Forks, RestartEndsNoCrashOrFailingPull) {
  for (auto& [name, machine] : machines) {
    machine->runtime.has_any_image(false);
    machine->runtime.add_to_registry("crash:1");
  }
  given("deployments", deployment("crash", 2, "", "", kCrashes));
  given("deployments", deployment("typo", 1));
  // At each point of the loop of restarts.
  w.world.run_for(seconds(12));
  for (int i = 0; i < 6; ++i) {
    fork_after(std::chrono::milliseconds(700));
    for (const char* name : {"crash", "typo"}) patch("deployments", name, kRestart);
    for (const std::string& pod : fields("pods", "metadata.name")) remove("pods", pod);
    EXPECT_THAT(problems(),
                ElementsAre("deployment.crash Crashing", "deployment.typo ImageUnavailable"));
    EXPECT_THAT(ended, IsEmpty());
  }
  patch("deployments", "typo",
        R"({"spec":{"template":{"spec":{"containers":[{"name":"c","image":"typo:2"}]}}}})");
  EXPECT_THAT(ended, ElementsAre("deployment.typo"));
}

TEST_F(Forks, PodsOfLostNodeMoveAfterTheirToleration) {
  given("deployments", deployment("web", 3));
  given(
      "deployments",
      deployment(
          "slow", 3, "",
          R"(,"tolerations":[{"key":"node.kubernetes.io/unreachable","operator":"Exists","effect":"NoExecute","tolerationSeconds":900}])"));
  fork_after(seconds(30));
  EXPECT_EQ(fork->lose("n9").error().code, Code::kNotFound);
  ASSERT_TRUE(fork->lose("n2"));
  rest();
  int live = 0;
  for (const Object& pod : all(fork->admin(), "pods")) {
    EXPECT_EQ(pod.terminating(), pod.field("spec.nodeName") == "n2") << pod.name();
    live += !pod.terminating();
  }
  EXPECT_EQ(live, 6);
  EXPECT_THAT(problems(), ::testing::Contains("node.n2 NodeLost"));
}

TEST_F(Forks, JobsComplete) {
  fork_after(seconds(1));
  create("jobs", R"({"metadata":{"name":"j"},"spec":{"completions":3,"template":
      {"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"j:1"}]}}}})");
  EXPECT_EQ(fields("pods", "status.phase"), Texts(3, "Succeeded"));
  remove("jobs", "j");
  EXPECT_THAT(problems(), IsEmpty());
}

TEST_F(Forks, ClaimsGetVolumesFromProvisionersThatExist) {
  given("csidrivers", R"({"metadata":{"name":"disk.example.com"}})");
  for (const char* name : {"disk", "absent"})
    given("storageclasses",
          fmt::format(R"({{"metadata":{{"name":"{0}"}},"provisioner":"{0}.example.com"}})", name));
  fork_after(seconds(1));
  for (const char* name : {"absent", "disk"}) {
    create("persistentvolumeclaims",
           fmt::format(R"({{"metadata":{{"name":"{0}"}},"spec":{{"storageClassName":"{0}",
        "accessModes":["ReadWriteOnce"],"resources":{{"requests":{{"storage":"1Gi"}}}}}}}})",
                       name));
  }
  create("deployments",
         deployment("db", 1, "",
                    R"(,"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"disk"}}])"));
  EXPECT_THAT(problems(), ElementsAre("persistentvolumeclaim.absent VolumeMissing"));
  EXPECT_THAT(fields("pods", "status.phase"), ElementsAre("Running"));
  remove("deployments", "db");
  remove("persistentvolumeclaims", "disk");
  EXPECT_THAT(fields("persistentvolumes", "metadata.name"), IsEmpty());
}

TEST_F(Forks, FinalizersOfKubusAreReleased) {
  given("services",
        R"({"metadata":{"name":"lb","finalizers":["service.kubernetes.io/load-balancer-cleanup"]},
      "spec":{"type":"LoadBalancer","ports":[{"port":80}]}})");
  given("queues", R"({"metadata":{"name":"old","finalizers":["kubus.io/queue"]},"spec":{}})");
  fork_after(seconds(1));
  remove("services", "lb");
  remove("queues", "old");
  create("queues", R"({"metadata":{"name":"new"},"spec":{}})");
  EXPECT_THAT(fields("services", "metadata.name"), ElementsAre("kubernetes", "kube-dns"));
  EXPECT_THAT(fields("queues", "metadata.name"), ElementsAre("new"));
  EXPECT_THAT(fields("secrets", "metadata.name"), ElementsAre(HasSubstr("new")));
}

TEST_F(Forks, OutsideReviewersAreSkippedAndNamed) {
  for (const char* resource : {"pods", "secrets"}) {
    given("validatingwebhookconfigurations",
          fmt::format(R"({{"metadata":{{"name":"{0}"}},"webhooks":[{{"name":"{0}.example.com",
        "sideEffects":"None","admissionReviewVersions":["v1"],"clientConfig":{{"url":"https://hook.invalid/{0}"}},
        "rules":[{{"apiGroups":[""],"apiVersions":["v1"],"operations":["CREATE"],"resources":["{0}"]}}]}}]}})",
                      resource));
  }
  given(
      "admissionsubscribers",
      R"({"metadata":{"name":"judge"},"spec":{"rules":[{"groups":["apps"],"resources":["replicasets"],"operations":["CREATE"]}]}})");
  fork_after(seconds(1));
  create("deployments", deployment("web", 1));
  EXPECT_THAT(fields("pods", "status.phase"), ElementsAre("Running"));
  EXPECT_THAT(fork->skipped().webhooks, ElementsAre("pods.example.com"));
  EXPECT_THAT(fork->skipped().subscribers, ElementsAre("judge"));
}

TEST_F(Forks, CustomObjectsAreCopiedAndCollected) {
  given("customresourcedefinitions",
        R"({"metadata":{"name":"widgets.example.com"},"spec":{"group":"example.com",
      "scope":"Namespaced","names":{"plural":"widgets","kind":"Widget"},"versions":[{"name":"v1","served":true,"storage":true,
      "schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}})");
  given("configmaps", R"({"metadata":{"name":"owner"}})");
  w.world.run_for(seconds(2));
  std::string widget = fmt::format(
      R"({{"apiVersion":"example.com/v1","kind":"Widget","metadata":{{"name":"w","ownerReferences":
      [{{"apiVersion":"v1","kind":"ConfigMap","name":"owner","uid":"{}"}}]}}}})",
      w.get("configmaps", "default", "owner").text("metadata.uid"));
  ASSERT_TRUE(
      call(*kit::create_request(*kinds().by_user_word("widgets"), "default", parse(widget), {})));
  fork_after(seconds(1));
  ObjectKey copy{fork->admin().kinds().by_user_word("widgets"), "default", "w"};
  EXPECT_TRUE(inquiry::read_object(fork->admin(), copy));
  remove("configmaps", "owner");
  EXPECT_EQ(inquiry::read_object(fork->admin(), copy).error().code, Code::kNotFound);
}

TEST_F(Forks, EndlessWorkOfOthersDoesNotPreventRest) {
  given(
      "jobs",
      fmt::format(
          R"({{"metadata":{{"name":"fails"}},"spec":{{"backoffLimit":2147483647,"template":{{"metadata":{{"annotations":{{{}}}}},
      "spec":{{"restartPolicy":"Never","containers":[{{"name":"c","image":"j:1"}}]}}}}}}}})",
          kCrashes));
  given("deployments", deployment("slow", 20));
  w.world.run_for(seconds(20));
  ASSERT_TRUE(w.patch("deployments", "default", "slow",
                      R"({"spec":{"minReadySeconds":3000,"progressDeadlineSeconds":3500,
      "strategy":{"rollingUpdate":{"maxSurge":1,"maxUnavailable":0}},"template":{"metadata":{"labels":{"v":"2"}}}}})"));
  fork_after(seconds(5));
  create("jobs", R"({"metadata":{"name":"many"},"spec":{"completions":100000,"template":
      {"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"j:1"}]}}}})");
  EXPECT_LT(bus::Duration(fork->admin().now_ns() - now_ns()), minutes(30));
}

TEST_F(Forks, ImageThatRunsElsewhereCanBePulled) {
  machines["n1"]->runtime.has_any_image(false);
  given("deployments", deployment("web", 3));
  fork_after(seconds(30));
  create("pods",
         R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"web:1"}]}})");
  EXPECT_THAT(problems(), ElementsAre("deployment.web ImageUnavailable"));
}

TEST_F(Forks, ImageThatIsNeverPulledMustBeOnTheNode) {
  for (auto& [name, machine] : machines) machine->runtime.add_image("docker.io/library/here:1");
  fork_after(minutes(2));
  for (const char* name : {"here", "absent"})
    create("deployments", deployment(name, 1, R"(,"imagePullPolicy":"Never")"));
  EXPECT_THAT(problems(), ElementsAre("deployment.absent ImageUnavailable"));
}

TEST_F(Forks, VolumeIsAttachedToOneNodeAtATime) {
  fork_after(seconds(1));
  create("storageclasses", R"({"metadata":{"name":"disk"},"provisioner":"disk.example.com"})");
  create("csidrivers", R"({"metadata":{"name":"disk.example.com"}})");
  create("persistentvolumeclaims", R"({"metadata":{"name":"c"},"spec":{"storageClassName":"disk",
      "accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}})");
  create(
      "deployments",
      deployment(
          "db", 1, "",
          R"(,"nodeName":"n1","volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"c"}}])"));
  Object volume = all(fork->admin(), "persistentvolumes").at(0);
  std::string in_use = fmt::format(R"({{"status":{{"volumesInUse":["{}"]}}}})",
                                   storage::attachment_id(storage::csi_handle_of(volume)));
  send(kit::merge_patch_request(key("nodes", "n1"), in_use, {.subresource = "status"}));
  EXPECT_THAT(problems(), IsEmpty());
  patch("deployments", "db", R"({"spec":{"template":{"spec":{"nodeName":"n2"}}}})");
  EXPECT_THAT(problems(), ElementsAre("deployment.db CannotStart"));
  patch("deployments", "db", R"({"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}})");
  EXPECT_THAT(problems(), IsEmpty());
  EXPECT_THAT(fields("pods", "spec.nodeName"), ElementsAre("n2"));
}

TEST_F(Forks, WebhookWithoutPodsFails) {
  given("deployments", deployment("hook", 1));
  given(
      "services",
      R"({"metadata":{"name":"hook"},"spec":{"selector":{"app":"hook"},"ports":[{"port":443}]}})");
  fork_after(seconds(10));
  create("validatingwebhookconfigurations",
         R"({"metadata":{"name":"v"},"webhooks":[{"name":"v.example.com","sideEffects":"None",
      "admissionReviewVersions":["v1"],"clientConfig":{"service":{"namespace":"default","name":"hook"}},
      "rules":[{"apiGroups":[""],"apiVersions":["v1"],"operations":["CREATE"],"resources":["pods"]}]}]})");
  create("deployments", deployment("early", 1));
  remove("deployments", "hook");
  create("deployments", deployment("late", 1));
  EXPECT_THAT(problems(), ElementsAre("deployment.late PodsRefused", "service.hook NoBackends"));
}

TEST_F(Forks, DeletedNodeRegistersAgain) {
  given("deployments", deployment("web", 3));
  fork_after(seconds(10));
  Texts before = fields("pods", "metadata.name");
  remove("nodes", "n1");
  EXPECT_THAT(fields("nodes", "metadata.name"), ElementsAre("n1", "n2", "n3"));
  EXPECT_EQ(fields("pods", "metadata.name"), before);
  EXPECT_THAT(problems(), IsEmpty());
}

TEST_F(Forks, UsersHaveTheirOwnRights) {
  fork_after(seconds(1));
  wire::IdentityT user;
  user.user = "ann";
  auto pods = inquiry::read_objects(*fork->as_user(user), {&kind("pods")}, "", "", {});
  EXPECT_EQ(pods.error().code, Code::kForbidden);
  EXPECT_TRUE(inquiry::read_objects(fork->admin(), {&kind("pods")}, "", "", fork->start()));
}

TEST_F(Forks, LimitsEndTheRehearsal) {
  EXPECT_EQ(Snapshot::read(*this, {.snapshot_bytes = 1000}).error().code, Code::kTooLarge);
  EXPECT_EQ(Snapshot::read(*this, {.expired = [] { return true; }}).error().code, Code::kTimeout);
  auto failure = [&](Limits limits) {
    fork_after(seconds(1), {.limits = std::move(limits)});
    auto object = parse(deployment("web", 500, "", R"(,"schedulerName":"other")"));
    EXPECT_TRUE(
        fork->admin().call(*kit::create_request(kind("deployments"), "default", object, {})));
    return fork->run_to_rest().error().message;
  };
  EXPECT_THAT(failure({.written_bytes = 1 << 19}), HasSubstr("too large"));
  EXPECT_THAT(failure({.virtual_time = minutes(2)}), HasSubstr("hasn't come to rest within 2m"));
  fork.reset();
  EXPECT_THAT(failure({.expired = [&, calls = 0]() mutable { return fork && ++calls > 500; }}),
              HasSubstr("out of time"));
}

}  // namespace
}  // namespace kubus::rehearsal
