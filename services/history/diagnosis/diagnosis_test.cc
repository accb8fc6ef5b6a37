#include <gtest/gtest.h>

#include <set>

#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/pki.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/diagnosis/testing/states.h"

namespace kubus::diagnosis {
namespace {

constexpr const char* kService = R"("spec":{"selector":{"app":"web"},"ports":[{"port":80}]})";
constexpr const char* kQuota = "forbidden: exceeded quota: team, requested: pods=1";

class Diagnosis : public ::testing::Test, public testing::States, public inquiry::Source {
 protected:
  Result<kit::Answer> call(wire::RequestT request) override {
    const wire::OperationT& op = *request.operations.front();
    if (forbidden_.contains(op.resource)) return Error(Code::kForbidden, "no");
    reads_.push_back(fmt::format("{} {}{}", op.resource, op.name, op.label_selector));
    std::optional<Result<kit::Answer>> out;
    client_.call(std::move(request), [&](Result<kit::Answer> answer) { out = std::move(answer); });
    while (!out) c.world.run_for(std::chrono::microseconds(100));
    if (!*out) return out->error();
    if (Status s = kit::status_of((*out)->outcome()); !s) return s.error();
    return *std::move(out);
  }
  const schema::Registry& kinds() const override { return schema::builtin_registry(); }
  int64_t now_ns() override { return now() * 1'000'000'000; }

  // Returns "Reason: text", or "" without a finding; the finding is in `found_`.
  std::string of(const Object& subject, bool patient = true) {
    SourceView view(*this, Revision(), {.now = now(), .patient = patient});
    auto finding = diagnose(view, c.store.find(subject.key()));
    EXPECT_TRUE(view.status());
    denied_ = view.denied();
    found_ = finding.value_or(Finding());
    return finding ? fmt::format("{}: {}", name_of(finding->reason), finding->text()) : "";
  }

  std::string all() {
    SourceView view(*this, Revision(), {.now = now()});
    std::string out;
    for (const Finding& f : diagnose_all(view, "")) out += problem_key(f.subject).name + " ";
    EXPECT_TRUE(view.status());
    return out;
  }

  Object failed_pod(const std::string& name, const std::string& meta) {
    return put("pods", name,
               R"("status":{"phase":"Failed","reason":"Evicted","message":"too large"})", meta);
  }

  kit::Client client_{c.host("test").ports(), c.client_options("admin")};
  std::set<std::string> forbidden_;
  std::vector<std::string> reads_;
  std::vector<const schema::KindInfo*> denied_;
  Finding found_;
};

TEST_F(Diagnosis, WalksFromAPodToItsWorkload) {
  Object web = workload("deployments", "web", 1);
  Object set = workload("replicasets", "v1", 1, "", part_of(web));
  Object part = pod("a", part_of(set), true, running());
  auto read = [&](const ObjectKey& key) { return c.store.find(key); };
  EXPECT_EQ(workload_key(part, read).name, "web");
  EXPECT_EQ(workload_key(web, read).name, "web");
  EXPECT_EQ(workload_key(part, [](const ObjectKey&) { return Object(); }).name, "v1");
  EXPECT_EQ(workload_key(part, read, [](const Object& self) { return self.key(); }).name, "a");
}

TEST_F(Diagnosis, ReportsCrashingPodsOnceForTheirDeployment) {
  Object web = workload("deployments", "web", 3);
  pod("old", part_of(workload("replicasets", "v1", 1, "", part_of(web))), true, running());
  Object set = workload("replicasets", "v2", 2, "", part_of(web));
  Object first = pod("a", part_of(set), false, crashing(3));
  pod("b", part_of(set), true, running() + ended(4));
  EXPECT_EQ(of(web), "Crashing: 2 of 3 Pods have crashed 4 times. One old Pod still serves");
  EXPECT_EQ(found_.summary, "Pods crash. Old Pods still serve");
  EXPECT_EQ(found_.pod.name(), "a");
  EXPECT_EQ(found_.container, "c");
  EXPECT_EQ(found_.working_pod.name(), "old");
  EXPECT_EQ(found_.message, "exit code 1");
  EXPECT_EQ(reads_, (std::vector<std::string>{"replicasets app=web", "pods app=web",
                                              "problems deployment.web"}));
  EXPECT_EQ(of(first), "Crashing: The Pod has crashed 4 times");
  EXPECT_EQ(all(), "deployment.web ");
}

TEST_F(Diagnosis, EndsALoopOfRestartsWithALongerRun) {
  EXPECT_EQ(of(pod("once", "", true, running() + ended(1))), "");
  EXPECT_EQ(of(pod("rebooted", "", true, running() + ended(5, 255, "Unknown"))), "");
  EXPECT_EQ(of(pod("large", "", true, running() + ended(1, 137, "OOMKilled"))),
            "OutOfMemory: The Pod has run out of memory once");
  Object loops = pod("loops", "", true, running() + ended(2));
  EXPECT_EQ(of(loops), "Crashing: The Pod has crashed twice");
  pass(13);
  EXPECT_EQ(of(loops), "");
}

TEST_F(Diagnosis, KeepsALoopOfRestartsWhileTheNextRunStarts) {
  Object created = pod("created", "", false, waiting("ContainerCreating") + ended(3));
  Object warming = pod("warming", "", false, running() + ended(3),
                       R"("readinessProbe":{"initialDelaySeconds":60},)");
  pass(40);
  EXPECT_EQ(of(created), "Crashing: The Pod has crashed 3 times");
  EXPECT_EQ(of(warming), "Crashing: The Pod has crashed 3 times");
}

TEST_F(Diagnosis, ReportsTheInitContainerThatTheOthersWaitFor) {
  auto with_init = [&](const char* name, const std::string& state) {
    return put("pods", name,
               fmt::format(R"("spec":{{"nodeName":"n","initContainers":[{{"name":"i"}}]}},
      "status":{{"initContainerStatuses":[{{"name":"i",{}}}],
      "containerStatuses":[{{"name":"c",{}}}]}})",
                           state, waiting("PodInitializing")));
  };
  Object runs = with_init("runs", running()),
         pulls = with_init("pulls", waiting("PodInitializing"));
  EXPECT_EQ(of(runs, false), "");
  pass(200);
  EXPECT_EQ(all(), "");
  pass(101);
  EXPECT_EQ(of(runs), "InitWaiting: The Pod waits for an init container");
  EXPECT_EQ(of(pulls), "CannotStart: The Pod can't start");
  EXPECT_EQ(found_.container, "i");
}

TEST_F(Diagnosis, GivesAllPointsOfALoopOneReason) {
  for (const char* state : {"RunContainerError", "CrashLoopBackOff"}) {
    Object wrong = pod("wrong", "", false, waiting(state) + ended(2, 128, "StartError"));
    pass(5);
    EXPECT_EQ(of(wrong), "CannotStart: The Pod can't start") << state;
  }
  for (const char* reason : {"OOMKilled", "Error"}) {
    Object large = pod("large", "", true, running() + ended(2, 137, reason),
                       R"("resources":{"limits":{"memory":"1Mi"}},)");
    EXPECT_EQ(of(large), "OutOfMemory: The Pod has run out of memory twice") << reason;
  }
  Object job = put("jobs", "j", "");
  failed_pod("a", part_of(job));
  failed_pod("b", part_of(job));
  pass(300);
  EXPECT_EQ(of(job), "PodFailed: 2 Pods have failed");
}

TEST_F(Diagnosis, ReportsProbesOnlyAfterTheirTime) {
  Object slow =
      pod("slow", "", false, running(), R"("readinessProbe":{"initialDelaySeconds":60},)");
  pass(80);
  EXPECT_EQ(of(slow), "");
  EXPECT_NE(of(slow, false), "");
  pass(11);
  warn(slow, "Unhealthy", "Readiness probe failed: 404");
  EXPECT_EQ(of(slow), "ProbeFailing: The Pod fails its probe");
  EXPECT_EQ(found_.message, "Readiness probe failed: 404");
  Object killed =
      pod("killed", "", true, running() + ended(3, 137), R"("livenessProbe":{"periodSeconds":1},)");
  warn(killed, "Unhealthy", "Liveness probe failed: refused");
  EXPECT_EQ(of(killed), "ProbeFailing: The Pod has been restarted by a failing probe 3 times");
}

TEST_F(Diagnosis, NamesWhatAContainerWaitsFor) {
  EXPECT_EQ(of(pod("image", "", false, waiting("ErrImagePull"))),
            "ImageUnavailable: The Pod can't get its image");
  Object starts = pod("starts", "", false, waiting("ContainerCreating"));
  Object key =
      pod("key", "", false,
          waiting("CreateContainerConfigError", R"(variable P: Secret "db" has no key "pw")"));
  EXPECT_EQ(of(key), "");
  pass(20);
  EXPECT_EQ(of(starts), "");
  EXPECT_EQ(of(key), "ConfigMissing: The Pod lacks its configuration");
  EXPECT_EQ(found_.missing, States::key("secrets", "db"));
  EXPECT_EQ(found_.missing_key, "pw");
}

TEST_F(Diagnosis, FollowsAClaimToItsMissingClass) {
  Object waits = put(
      "pods", "p",
      R"("spec":{"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]},"status":{)" +
          condition("PodScheduled", "False", "Unschedulable", "0/1 nodes") + "}");
  pass(5);
  EXPECT_EQ(of(waits), "VolumeMissing: The Pod waits for a volume");
  EXPECT_EQ(found_.missing, key("pvc", "data"));
  Object claim = put("pvc", "data", R"("spec":{"storageClassName":"fast"})");
  pass(5);
  of(waits);
  EXPECT_EQ(found_.missing, key("storageclasses", "fast"));

  forbidden_ = {"storageclasses"};
  EXPECT_EQ(of(claim), "") << "what can't be read isn't missing";
  EXPECT_EQ(denied_, std::vector{key("storageclasses", "").kind});
  warn(claim, "ProvisioningFailed", R"(storageclass.storage.k8s.io \"fast\" not found)");
  of(waits);
  EXPECT_EQ(found_.missing, key("storageclasses", "fast"));

  forbidden_.clear();
  put("storageclasses", "fast", R"("volumeBindingMode":"WaitForFirstConsumer")");
  pass(600);
  EXPECT_EQ(of(claim), "");
  EXPECT_EQ(of(waits), "Unschedulable: The Pod fits on no node");
}

TEST_F(Diagnosis, NamesTheProvisionerOfAClaimWithoutAVolume) {
  put("storageclasses", "fast", R"("volumeBindingMode":"Immediate")");
  Object claim = put("pvc", "data", R"("spec":{"storageClassName":"fast"})",
                     R"("annotations":{"volume.kubernetes.io/storage-provisioner":"disks.io"},)");
  pass(61);
  of(claim);
  EXPECT_TRUE(found_.message.starts_with("the provisioner disks.io hasn't created a volume"));
  warn(claim, "ProvisioningFailed", "no space");
  of(claim);
  EXPECT_EQ(found_.message, "the provisioner disks.io fails: no space");
}

TEST_F(Diagnosis, ReportsRefusedPodsAndStuckRollouts) {
  Object web = workload("deployments", "web", 3, condition("Progressing", "False"));
  Object set = workload("replicasets", "v1", 3, "", part_of(web));
  pod("a", part_of(set), true, running());
  EXPECT_EQ(of(web), "RolloutStuck: The rollout is stuck at 0 of 3 new Pods. One Pod still serves");
  workload("replicasets", "v1", 3, condition("ReplicaFailure", "True", "FailedCreate", kQuota),
           part_of(web));
  Object db = workload("statefulsets", "db", 2);
  warn(db, "FailedCreate", "no such PriorityClass");
  pass(5);
  EXPECT_EQ(of(web), "QuotaExceeded: 2 of 3 Pods are refused by a quota. One Pod still serves");
  EXPECT_EQ(found_.related, key("resourcequotas", "team"));
  EXPECT_EQ(of(db), "PodsRefused: Both Pods can't be created. No Pod serves");
  pod("db-0", part_of(db), true, running());
  pass(5);
  EXPECT_EQ(of(db), "") << "the Event is older than the Pod";
}

TEST_F(Diagnosis, ReportsFailedPodsOnlyIfNoneReplacesThem) {
  Object set = workload("replicasets", "v1", 1);
  failed_pod("a", part_of(set));
  EXPECT_EQ(of(set), "");
  failed_pod("b", part_of(set));
  EXPECT_EQ(of(set), "PodFailed: 2 Pods have failed. No Pod serves");
  EXPECT_EQ(found_.message, "Evicted: too large");
  pod("c", part_of(set), true, running());
  EXPECT_EQ(of(set), "");
}

TEST_F(Diagnosis, ReportsAFailedRunUntilALaterOneSucceeds) {
  Object cron = put("cronjobs", "night", "");
  auto run = [&](const char* name, const char* end) {
    pass(60);
    return put("jobs", name, fmt::format(R"("status":{{{}}})", condition(end, "True")),
               part_of(cron));
  };
  failed_pod("p", part_of(run("first", "Failed")));
  run("second", "Running");
  EXPECT_EQ(of(cron), "JobFailed: Its last run has failed");
  EXPECT_EQ(found_.pod.name(), "p");
  EXPECT_EQ(all(), "cronjob.night ");
  run("second", "Complete");
  EXPECT_EQ(all(), "");
}

TEST_F(Diagnosis, ReportsAServiceOnlyIfNoWorkloadExplainsIt) {
  Object ingress =
      put("ingresses", "in",
          R"("spec":{"defaultBackend":{"service":{"name":"web","port":{"number":80}}}})");
  pass(5);
  EXPECT_EQ(of(ingress), "NoBackends: A route leads to a Service that doesn't exist");
  Object service = put("services", "web", kService);
  EXPECT_EQ(of(service), "");
  pass(5);
  EXPECT_EQ(of(service), "NoBackends: Its selector matches no Pod, so connections fail");
  EXPECT_EQ(all(), "service.web ");
  workload("statefulsets", "db", 0);
  EXPECT_EQ(of(ingress), "") << "scaled to zero";
  pod("db-0", part_of(workload("statefulsets", "db", 1)), false, crashing(2));
  EXPECT_EQ(of(ingress), "NoBackends: A route leads to a Service without a ready Pod");
  EXPECT_TRUE(found_.consequence);
  EXPECT_EQ(found_.related, key("statefulsets", "db"));
  EXPECT_EQ(all(), "statefulset.db ");
}

TEST_F(Diagnosis, ReportsATargetPortThatNoPodHas) {
  Object service = put("services", "web", kService);
  auto slice = [&](const char* ports) {
    put("endpointslices", "web-1",
        fmt::format(R"("endpoints":[{{"addresses":["10.0.0.1"]}}],"ports":[{}])", ports),
        R"("labels":{"kubernetes.io/service-name":"web"},)");
    pass(5);
  };
  slice("");
  EXPECT_EQ(of(service), "NoBackends: No Pod has its target port, so connections fail");
  slice(R"({"port":80})");
  EXPECT_EQ(of(service), "");
}

TEST_F(Diagnosis, ReportsTheDiskOfTheStore) {
  auto ns = [&](const char* name, const char* disk) {
    return of(put("namespaces", name, R"("spec":{})",
                  fmt::format(R"("annotations":{{"kubus.io/store-disk":"{}"}},)", disk)));
  };
  EXPECT_EQ(ns("kube-system", "low"),
            "StoreFull: The store's disk is nearly full, so the history is shortened");
  EXPECT_EQ(ns("kube-system", "full"),
            "StoreFull: The store's disk is nearly full, so it accepts only deletes");
  EXPECT_EQ(ns("team", "full"), "");
}

TEST_F(Diagnosis, ReportsFailedAndOverdueBackups) {
  std::string saved = fmt::format(
      R"("kubus.io/backup-saved-at":"2026-01-01T00:00:00Z","kubus.io/backup-overdue-at":"{}")",
      codec::format_time(now() + 100));
  auto report = [&](const std::string& ns, const std::string& annotations) {
    const schema::KindInfo& kind = schema::builtin_kind("", "configmaps");
    c.store.put(kind, ns,
                kit::testing::parse(fmt::format(R"({{"metadata":{{"name":"r","annotations":{{{}}},
                    "labels":{{"kubus.io/backup-report":"true"}}}}}})",
                                                annotations)));
    return of(c.store.find({&kind, ns, "r"}));
  };
  EXPECT_EQ(report("kube-system", saved), "");
  pass(101);
  EXPECT_EQ(report("kube-system", saved), "BackupOverdue: A scheduled backup is overdue");
  EXPECT_EQ(report("team", saved), "");
  EXPECT_EQ(report("kube-system", R"("kubus.io/backup-error":"no room")"),
            "BackupFailed: The last backup has failed");
  EXPECT_EQ(found_.message, "no room");
}

TEST_F(Diagnosis, NamesTheClaimThatFillsADiskAndKnowsWhenThereIsRoomAgain) {
  auto node = [&](const char* type, const char* status, const char* reason, const char* message) {
    return of(put("nodes", "n",
                  fmt::format(R"("status":{{"conditions":[{{"type":"Ready","status":"True"}},)"
                              R"({{"type":"{}","status":"{}","reason":"{}","message":"{}"}}]}})",
                              type, status, reason, message)));
  };
  EXPECT_EQ(node("DiskPressure", "True", "", "crossed; the claim shop/logs has 9.0 GiB"),
            "NodeFull: The node's disk is full, so it gets no new Pods. The claim shop/logs takes "
            "much of it");
  EXPECT_EQ(node("DiskPressure", "False", "KubeletVolumeDiskNearlyFull", "the claim <b> has 1"),
            "NodeFull: A disk with volumes is nearly full, so their writes may fail");
  EXPECT_EQ(node("MemoryPressure", "True", "KubeletShortageEnded", ""),
            "NodeFull: The node has room again, and waits a while before it takes new Pods");
}

TEST_F(Diagnosis, ReportsLostAndFullNodes) {
  auto node = [&](const char* type, const char* status) {
    return of(put("nodes", "n", fmt::format(R"("status":{{{}}})", condition(type, status))));
  };
  EXPECT_EQ(node("Ready", "False"), "") << "it is starting";
  EXPECT_EQ(node("DiskPressure", "True"), "NodeFull: The node's disk is full, so it evicts Pods");
  EXPECT_EQ(node("Ready", "True"), "");
  EXPECT_EQ(node("Ready", "Unknown"), "NodeLost: The node doesn't report, so its Pods don't serve");
  EXPECT_EQ(problem_key(found_.subject).kind->kind, "ClusterProblem");
  EXPECT_EQ(
      of(put("pods", "p", R"("status":{)" + condition("Ready", "False", "NodeNotReady") + "}")),
      "NodeLost: The Pod is on a lost node");
  Object set = workload("statefulsets", "db", 1);
  put("pods", "db-0",
      R"("spec":{"nodeName":"n"},"status":{)" + condition("Ready", "False", "NodeNotReady") + "}",
      fmt::format(R"("deletionTimestamp":{},{})", ago(0), part_of(set)));
  EXPECT_EQ(of(set), "NodeLost: Its Pod is on a lost node. No Pod serves");
}

TEST_F(Diagnosis, ReportsARefusedClone) {
  auto node = [&](const char* ready, const char* second) {
    std::string annotations = fmt::format(
        R"("annotations":{{"kubus.io/holder":"192.0.2.1/a","{}":"192.0.2.2/b"}},)", second);
    return of(put("nodes", "n", fmt::format(R"("status":{{{}}})", condition("Ready", ready)),
                  annotations));
  };
  EXPECT_EQ(node("True", "kubus.io/holder-candidate"), "") << "the holder may be gone";
  EXPECT_TRUE(node("Unknown", "kubus.io/refused-machine").starts_with("NodeLost: "));
  EXPECT_TRUE(node("True", "kubus.io/refused-machine").starts_with("NodeCloned: "));
  EXPECT_EQ(found_.message,
            "the machine at 192.0.2.1 runs the Pods, and the machine at 192.0.2.2 runs none");
}

TEST_F(Diagnosis, ReportsStuckDeletions) {
  std::string held = fmt::format(R"("finalizers":["a/b"],"deletionTimestamp":{},)", ago(0));
  Object map = put("configmaps", "m", "", held);
  Object set = workload("replicasets", "v1", 0);
  pod("p", held + part_of(set), false, running());
  EXPECT_EQ(all(), "");
  pass(61);
  EXPECT_EQ(of(map), "DeletionStuck: Its deletion is stuck");
  EXPECT_EQ(found_.message, "it waits for the finalizer a/b");
  EXPECT_EQ(all(), "configmap.m replicaset.v1 ");
  c.store.erase(set.key());
  EXPECT_EQ(all(), "configmap.m pod.p ");
}

TEST_F(Diagnosis, ReportsCertificatesBeforeTheirEnd) {
  auto ca = pki::make_authority("ca", now() - int64_t{100} * 86400);
  auto secret = [&](int days_left) {
    auto pair = pki::issue(*ca, {.common_name = "a",
                                 .now_unix_seconds = now() - int64_t{50} * 86400,
                                 .days = 50 + days_left});
    return of(put("secrets", "tls",
                  fmt::format(R"("type":"kubernetes.io/tls","data":{{"tls.crt":"{}"}})",
                              codec::base64(as_bytes(pair->certificate_pem)))));
  };
  EXPECT_EQ(secret(40), "");
  EXPECT_EQ(secret(5), "CertificateExpiring: Its certificate expires in 5 days");
  EXPECT_EQ(secret(-1), "CertificateExpired: Its certificate has expired");
  EXPECT_EQ(all(), "secret.tls ");
}

TEST_F(Diagnosis, GivesLongNamesDistinctProblems) {
  std::string name(252, 'a');
  ObjectKey one = problem_key(key("pods", name + "1")),
            other = problem_key(key("pods", name + "2"));
  EXPECT_EQ(one.name.size(), 253U);
  EXPECT_NE(one, other);
}

}  // namespace
}  // namespace kubus::diagnosis
