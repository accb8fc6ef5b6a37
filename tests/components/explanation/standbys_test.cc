// What explanations and announcements of data loss say about a claim on n1 with a standby on n2.
#include "services/common/kinds/storage/standbys.h"

#include "services/history/inquiry/data_loss.h"
#include "tests/components/explanation/why_fixture.h"

namespace kubus::explanation {
namespace {

class WhyStandby : public Why {
 protected:
  WhyStandby() {
    EXPECT_TRUE(w_.create_node("n2"));
    set_ready("n1", "True");
    set_ready("n2", "True");
    create("ann", "persistentvolumeclaims", R"({"metadata":{"name":"data","annotations":
      {"pv.kubernetes.io/bind-completed":"yes"}},"spec":{"volumeName":"v",
      "accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}})");
    done(w_.create("persistentvolumes", "", R"({"metadata":{"name":"v",
      "labels":{"kubernetes.io/hostname":"n1"},
      "annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local"}},
      "spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],"local":{"path":"/v"},
      "persistentVolumeReclaimPolicy":"Delete","claimRef":{"namespace":"default","name":"data"},
      "nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[
        {"key":"kubernetes.io/hostname","operator":"In","values":["n1"]}]}]}}}})"));
    constexpr const char* kBound = R"({"status":{"phase":"Bound"}})";
    done(w_.patch("persistentvolumes", "", "v", kBound, "status"));
    done(w_.patch("persistentvolumeclaims", "default", "data", kBound, "status"));
    done(w_.create("volumestandbys", "default",
                   R"({"metadata":{"name":"data"},"spec":{"source":"n1","nodeName":"n2",
                       "volumes":[{"claim":"data","name":"v","uid":")" +
                       w_.get("persistentvolumes", "", "v").text("metadata.uid") + "\"}]}}",
                   "controllers"));
    enter("Current");
  }
  void set_ready(const char* node, const std::string& ready) {
    done(w_.patch("nodes", "", node,
                  R"({"status":{"conditions":[{"type":"Ready","status":")" + ready + "\"}]}}",
                  "status"));
  }
  void enter(const char* phase) {
    done(w_.patch("volumestandbys", "default", "data",
                  fmt::format(R"({{"status":{{"phase":"{}","copyTime":"{}"}}}})", phase, now()),
                  "status", "controllers"));
  }
  void enter_automatic(const char* state, const char* reason) {
    done(w_.patch(
        "volumestandbys", "default", "data",
        fmt::format(
            R"({{"status":{{"automatic":"{}","automaticMessage":"{}","automaticTime":"{}"}}}})",
            state, reason, now()),
        "status", "controllers"));
  }
  std::string losses(const std::vector<inquiry::ProposedWrite>& writes) {
    UserSource source(w_, "ann");
    const auto found = inquiry::data_losses(source, writes);
    std::string out;
    for (const auto& loss : *found) out += loss.text() + "\n";
    return out;
  }

  const ObjectKey claim_ = key("persistentvolumeclaims", "data"),
                  standby_ = key("volumestandbys", "data"), source_ = key("nodes", "n1"),
                  target_ = key("nodes", "n2");
};

TEST_F(WhyStandby, NamesTheAgeAndForADeadSourceTheCommand) {
  for (const ObjectKey& about : {claim_, standby_, source_, target_}) {
    EXPECT_EQ(why("ann", about).state, Explanation::State::kHealthy) << text_;
    EXPECT_THAT(why("ann", about).standbys,
                testing::ElementsAre(HasSubstr("less than 30 seconds")));
    EXPECT_THAT(text_, Not(HasSubstr("failover")));
  }
  set_ready("n1", "Unknown");
  enter("Behind");
  wait(180);
  for (const ObjectKey& about : {claim_, standby_, source_}) {
    const Explanation answer = why("ann", about);
    EXPECT_EQ(answer.reason, "NodeLost") << text_;
    EXPECT_THAT(answer.standbys, testing::ElementsAre(HasSubstr("3 minutes")));
    EXPECT_THAT(answer.way_back.advice, HasSubstr("`kubus node failover n1`"));
    EXPECT_THAT(text_, Not(HasSubstr("only copy")));
  }
  enter("Copying");
  why("ann", source_);
  EXPECT_THAT(text_, testing::AllOf(HasSubstr("only copy"), Not(HasSubstr("failover"))));
}

TEST_F(WhyStandby, AdvisesACommandOnlyIfNoFailoverHappensByItself) {
  set_ready("n1", "Unknown");
  enter("Behind");
  enter_automatic("Armed", "");
  for (const ObjectKey& about : {claim_, standby_, source_}) {
    EXPECT_THAT(why("ann", about).way_back.advice, HasSubstr("take over by themselves"));
    EXPECT_THAT(text_, Not(HasSubstr("kubus node failover")));
  }
  for (const char* state : {"Due", "Suspended"}) {
    enter_automatic(state, "no room");
    wait(20);
    const Explanation answer = why("ann", claim_);
    EXPECT_EQ(answer.reason, "FailoverNeeded") << text_;
    EXPECT_THAT(answer.standbys, testing::ElementsAre(HasSubstr(state + std::string(": no room"))));
    EXPECT_THAT(answer.way_back.advice, HasSubstr("`kubus node failover n1`"));
  }
  enter_automatic("Due", "no room");
  done(w_.patch("volumestandbys", "default", "data", R"({"status":{"obstacle":"no room"}})",
                "status", "controllers"));
  EXPECT_THAT(why("ann", claim_).way_back.advice, testing::StartsWith("remove the obstacle"));
  EXPECT_THAT(text_, Not(HasSubstr("kubus node failover")));
}

TEST_F(WhyStandby, ADeadPoolNeedsAForcedFailover) {
  done(w_.patch("nodes", "", "n1", R"({"status":{"conditions":[{"type":"Ready","status":"True"},
    {"type":"PoolProblem","status":"True","reason":"KubeletPoolUnusable"}]}})",
                "status"));
  for (const ObjectKey& about : {claim_, source_})
    EXPECT_THAT(why("ann", about).way_back.advice, HasSubstr("`kubus node failover n1 --force`"));
}

TEST_F(WhyStandby, APodThatAwaitsItsConfirmationBlamesNoChange) {
  block_new_pod("api-1", "ContainerCreating",
                fmt::format("pvc/data waits. {}n1 anyway, touch it", standbys::kHowToOverrule));
  wait(20);
  EXPECT_EQ(why().fault, Fault::kMachine) << text_;
  EXPECT_THAT(text_, HasSubstr("reach the control plane"));
}

TEST_F(WhyStandby, ItsCopyIsTheLastOnlyWhileTheSourceIsDown) {
  const std::vector<ObjectKey> ends{claim_, standby_, target_, key("persistentvolumes", "v"),
                                    key("namespaces", "default")};
  for (const ObjectKey& one : ends) EXPECT_THAT(losses({{one}}), Not(HasSubstr("last copy")));
  EXPECT_THAT(losses({{source_}, {target_}}), HasSubstr("last copy"));
  set_ready("n1", "Unknown");
  for (const ObjectKey& one : ends)
    EXPECT_THAT(losses({{one}}), HasSubstr("on n2 are the last copy"));
  EXPECT_THAT(losses({{source_}}),
              testing::AllOf(HasSubstr("failover n1"), Not(HasSubstr("last copy"))));
  enter("Copying");
  EXPECT_EQ(losses({{standby_}}), "");
}

}  // namespace
}  // namespace kubus::explanation
