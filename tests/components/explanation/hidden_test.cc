// The answers of `kubus why` if something is hidden from it: by missing rights, or behind a name.
#include "tests/components/explanation/why_fixture.h"

namespace kubus::explanation {
namespace {

TEST_F(Why, GivesNoAllClearToWhoMayNotSeeThePods) {
  w_.grant("dana", "default", "dana",
           R"({"apiGroups":["apps"],"verbs":["get","list","watch"],"resources":["replicasets"]})");
  auto count_ready = [&](int ready) {
    done(w_.patch("replicasets", "default", "api",
                  fmt::format(R"({{"status":{{"observedGeneration":1,"replicas":1,
                                  "readyReplicas":{}}}}})",
                              ready),
                  "status"));
  };
  run_pod("only");
  count_ready(1);
  EXPECT_EQ(why("dana").state, Explanation::State::kHealthy);
  EXPECT_THAT(text_, HasSubstr("No problem that you may see"));
  crash("only");
  count_ready(0);
  EXPECT_EQ(why("dana").state, Explanation::State::kProblem);
  EXPECT_THAT(text_, HasSubstr("get pods in default"));
}

TEST_F(Why, BlamesNoMereDifferenceIfTheNodesAreHidden) {
  run_pod("old");
  change("carl", "nodes", "n1", R"({"metadata":{"labels":{"disk":null}}})");
  set_container("bob", "resources", parse(R"({"requests":{"memory":"16Mi"}})"));
  refuse_new_pod("new", "1 node(s) didn't match Pod's node affinity/selector");
  EXPECT_FALSE(why("vic").cause) << text_;
}

TEST_F(Why, NoticesThatTheNameOfAnImageHasOtherContent) {
  auto ran_with = [&](const char* pod, const char* id) {
    json::value status = w_.get("pods", "default", pod).at("status");
    status.at_pointer("/containerStatuses/0/imageID") = id;
    done(w_.patch("pods", "default", pod, json::serialize(json::object{{"status", status}}),
                  "status"));
  };
  run_pod("old");
  ran_with("old", "example.com/api@sha256:01");
  restart("bob");
  crash_new_pod("new");
  ran_with("new", "example.com/api@sha256:02");
  Explanation answer = why();
  EXPECT_FALSE(answer.cause) << text_;
  EXPECT_EQ(answer.fault, Fault::kOutside);
  EXPECT_THAT(text_, HasSubstr("example.com/api@sha256:01"));

  w_.grant("eve", "default", "eve", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
  answer = why("eve");
  expect_cause(answer, 0, Certainty::kUnknown);
  EXPECT_THAT(answer.missing_rights, testing::Contains("list images"));
}

TEST_F(Why, ListsADeletedJobWithoutAnUndo) {
  run_pod("only");
  create("bob", "jobs", R"({"metadata":{"name":"hook"},"spec":{"template":{"spec":{
    "restartPolicy":"Never","containers":[{"name":"c","image":"i","args":["drop","all"]}]}}}})");
  remove("bob", "jobs", "hook");
  w_.patch("jobs", "default", "hook", R"({"metadata":{"finalizers":null}})");
  ASSERT_FALSE(w_.get("jobs", "default", "hook"));
  crash("only");
  expect_cause(why(), 0, Certainty::kUnknown);
  EXPECT_THAT(text_, HasSubstr(R"(command "drop all")"));
  EXPECT_THAT(text_, Not(HasSubstr("kubus undo")));
}

TEST_F(Why, NamesTheLaterChangeThatMustBeUndoneFirst) {
  run_pod("old");
  const uint64_t mistake =
      change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0","IDLE":"2"}})");
  restart("ann");
  add_pod("new", "n1");
  crash("new", "bad port 80B0");
  const uint64_t later = change("bob", "configmaps", "settings", R"({"data":{"IDLE":"3"}})");
  const Explanation answer = why();
  EXPECT_EQ(answer.cause.value_or(Change()).revision, mistake) << text_;
  EXPECT_THAT(answer.way_back.advice,
              HasSubstr(fmt::format("kubus undo {}, then kubus undo {}", later, mistake)));
  undo("ann", later);
  undo("ann", mistake);
  EXPECT_EQ(w_.get("configmaps", "default", "settings").text("data.PORT"), "8080");
}

TEST_F(Why, BlamesTheImportThatReplacedAnImage) {
  auto digest = [](char digit) { return "sha256:" + std::string(64, digit); };
  std::string name = "api";
  done(w_.create_as(
      "ann", "images", "",
      fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"image":"docker.io/library/api:1",
                         "digest":"{}","size":1}}}})",
                  name, digest('1'))));
  run_pod("old");
  uint64_t broke = change("carl", "images", name.c_str(),
                          fmt::format(R"({{"spec":{{"digest":"{}"}}}})", digest('2')));
  restart("bob");
  crash_new_pod("new");
  Explanation answer = why();
  EXPECT_EQ(answer.cause.value_or(Change()).revision, broke) << text_;
  EXPECT_EQ(answer.way_back.undo, 0U) << "the nodes no longer have the content";

  remove("bob", "pods", "new");
  run_pod("healed");
  change("carl", "images", name.c_str(),
         fmt::format(R"({{"spec":{{"digest":"{}"}}}})", digest('3')));
  change("bob", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  crash_new_pod("newer");
  EXPECT_FALSE(why().cause) << text_;
}

}  // namespace
}  // namespace kubus::explanation
