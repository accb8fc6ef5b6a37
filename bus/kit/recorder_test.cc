#include "bus/kit/recorder.h"

#include <gtest/gtest.h>

#include <boost/json/object.hpp>

#include "bus/kit/testing/cluster.h"
#include "bus/kit/testing/heap.h"

namespace kubus::kit {
namespace {

struct RecorderTest : ::testing::Test {
  RecorderTest() {
    c.put("pods", "d", R"({"metadata":{"name":"a"},"spec":{"containers":[]}})");
    c.put("nodes", "", R"({"metadata":{"name":"n1"}})");
    pod = c.store.find(testing::key("pods", "d", "a"));
    node = c.store.find(testing::key("nodes", "", "n1"));
  }
  std::vector<boost::json::object> events(const std::string& ns) {
    std::vector<boost::json::object> out;
    std::set<std::string> names;
    for (const wire::RequestT& w : c.store.writes()) {
      for (const auto& op : w.operations) {
        bool there = op->resource == "events" && op->namespace_ == ns;
        if (!there || !names.insert(op->name).second) continue;
        auto value = c.get("events", ns, op->name);
        if (value.is_object()) out.push_back(value.as_object());
      }
    }
    return out;
  }

  // Waits until the recorder has gathered and sent its Events.
  void finish() { c.world.run_for(std::chrono::milliseconds(1200)); }

  testing::Cluster c{1};
  bus::Ports ports = c.host("kubelet").ports();
  Client client{ports, c.client_options("kubelet:n1")};
  Recorder recorder{ports, client, {.component = "kubelet", .host = "n1", .burst = 3}};
  Object pod, node;
};

TEST_F(RecorderTest, FillsInTheEvent) {
  recorder.warning(pod, "BackOff", "waits", "spec.containers{web}");
  finish();
  auto all = events("d");
  ASSERT_EQ(all.size(), 1u);
  const auto& about = all[0]["involvedObject"].as_object();
  EXPECT_EQ(about.at("kind"), "Pod");
  EXPECT_EQ(about.at("uid").as_string(), pod.uid());
  EXPECT_EQ(about.at("apiVersion"), "v1");
  EXPECT_EQ(about.at("fieldPath"), "spec.containers{web}");
  EXPECT_EQ(all[0]["type"], "Warning");
  EXPECT_EQ(all[0]["source"].as_object().at("host"), "n1");
}

TEST_F(RecorderTest, GathersEventsInOneRequestWithTheirCauses) {
  size_t before = c.store.writes().size();
  for (uint64_t i = 1; i <= 3; ++i)
    recorder.normal(pod, "Reason" + std::to_string(i), "m", "", {.revisions = {Revision(i)}});
  finish();
  ASSERT_EQ(c.store.writes().size(), before + 1);
  const auto& operations = c.store.writes().back().operations;
  ASSERT_EQ(operations.size(), 3u);
  EXPECT_EQ(operations[2]->cause->revisions, std::vector<uint64_t>{3});
}

TEST_F(RecorderTest, SendsFewRequestsUnlessThereIsMuchToSend) {
  Recorder busy(ports, client, {.component = "x", .burst = 2000});
  size_t before = c.store.writes().size();
  for (int i = 0; i < 20; ++i) {
    busy.normal(pod, "Reason", "m" + std::to_string(i));
    c.world.run_for(std::chrono::milliseconds(50));
  }
  EXPECT_EQ(c.store.writes().size(), before + 1);
  c.world.run_for(std::chrono::milliseconds(200));
  EXPECT_EQ(c.store.writes().size(), before + 2);
  for (int i = 0; i < 64; ++i) busy.normal(pod, "Other", "m" + std::to_string(i));
  c.world.run_for(std::chrono::milliseconds(110));
  EXPECT_EQ(c.store.writes().size(), before + 3);
}

TEST_F(RecorderTest, EventsOfClusterScopedObjectsAreInDefault) {
  recorder.normal(node, "NodeReady", "is ready");
  finish();
  EXPECT_EQ(events("default").size(), 1u);
}

TEST_F(RecorderTest, CountsRepetitionsAlsoDuringAWrite) {
  size_t before = c.store.writes().size();
  for (int i = 0; i < 2; ++i) recorder.normal(pod, "Pulled", "here");
  finish();
  auto all = events("d");
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(all[0]["count"], 2);
  EXPECT_EQ(c.store.writes().size(), before + 1);
  recorder.normal(pod, "Pulled", "here");
  finish();
  EXPECT_EQ(events("d")[0]["count"], 3);
}

TEST_F(RecorderTest, SendsTheNextRequestAfterTheAnswerAndDropsWhatIsTooMuch) {
  Recorder busy(ports, client, {.component = "x", .burst = 2000});
  size_t before = c.store.writes().size();
  for (int i = 0; i < 1100; ++i) busy.normal(pod, "Reason", "m" + std::to_string(i));
  EXPECT_EQ(busy.stats().held_back, 76u);
  c.world.run_for(std::chrono::milliseconds(110));
  EXPECT_EQ(c.store.writes().size(), before + 1);
  c.world.run_for(std::chrono::seconds(3));
  EXPECT_EQ(events("d").size(), 1024u);
}

TEST_F(RecorderTest, LimitsTheEventsOfEachObject) {
  for (int i = 0; i < 10; ++i) recorder.normal(pod, "Reason", "m" + std::to_string(i));
  recorder.normal(node, "NodeReady", "is ready");
  finish();
  EXPECT_EQ(events("d").size(), 3u);
  EXPECT_EQ(events("default").size(), 1u);
  EXPECT_EQ(recorder.stats().held_back, 7u);
  c.world.run_for(std::chrono::minutes(6));
  recorder.normal(pod, "Reason", "later");
  finish();
  EXPECT_EQ(events("d").size(), 4u);
}

TEST_F(RecorderTest, CombinesSimilarEvents) {
  Recorder set(ports, client, {.component = "x", .combine = true});
  for (int i = 1; i <= 20; ++i) {
    set.normal(pod, "Created", "m" + std::to_string(i));
    if (i == 15) finish();
  }
  finish();
  auto all = events("d");
  ASSERT_EQ(all.size(), 10u);
  EXPECT_EQ(all[8]["message"], "m9");
  EXPECT_EQ(all[9]["message"], "(combined from similar events): m20");
  EXPECT_EQ(all[9]["count"], 11);
}

TEST_F(RecorderTest, BacksOffWhileTheStoreIsBusy) {
  c.store.refuse(true, Code::kTooManyRequests);
  for (int i = 0; i < 3; ++i) {
    recorder.normal(pod, "Reason", "m" + std::to_string(i));
    c.world.run_for(std::chrono::seconds(20));
  }
  EXPECT_LE(c.store.requests(), 8u);
  c.store.refuse(false);
  c.world.run_for(std::chrono::seconds(45));
  EXPECT_EQ(events("d").size(), 3u);
}

TEST_F(RecorderTest, CreatesADeletedEventAgain) {
  recorder.normal(pod, "Pulled", "here");
  finish();
  auto name = events("d")[0]["metadata"].as_object().at("name").as_string();
  c.erase("events", "d", std::string(name));
  recorder.normal(pod, "Pulled", "here");  // finds it deleted
  finish();
  EXPECT_TRUE(events("d").empty());
  EXPECT_EQ(recorder.stats().failed, 1u);
  recorder.normal(pod, "Pulled", "here");
  finish();
  EXPECT_EQ(events("d").size(), 1u);
}

TEST_F(RecorderTest, ALateRepetitionIsANewEvent) {
  recorder.normal(pod, "Pulled", "here");
  c.world.run_for(std::chrono::minutes(11));
  recorder.normal(pod, "Pulled", "here");
  finish();
  EXPECT_EQ(events("d").size(), 2u);
}

TEST_F(RecorderTest, MayBeDestroyedDuringAWrite) {
  auto own = std::make_unique<Recorder>(ports, client, RecorderOptions{.component = "x"});
  own->normal(pod, "Pulled", "here");
  // The request is sent, but not answered yet.
  c.world.run_for(std::chrono::milliseconds(100) + std::chrono::microseconds(50));
  own.reset();
  finish();
  EXPECT_EQ(events("d").size(), 1u);
}

TEST_F(RecorderTest, ALongMessageIsCutBetweenCharacters) {
  std::string text(1023, 'x');
  recorder.normal(pod, "Long", text + "ü");
  finish();
  EXPECT_EQ(events("d")[0]["message"].as_string(), text);
}

TEST_F(RecorderTest, DropsWhatNoLongerAffectsNewEvents) {
  auto own = std::make_unique<Recorder>(ports, client, RecorderOptions{.component = "x"});
  for (int i = 0; i < 500; ++i) {
    std::string name = "p" + std::to_string(i);
    c.put("pods", "d", R"({"metadata":{"name":")" + name + "\"}}");
    own->normal(c.store.find(testing::key("pods", "d", name)), "Pulled", "here");
  }
  c.world.run_for(std::chrono::minutes(11));
  own->normal(pod, "Pulled", "here");
  finish();
  EXPECT_EQ(events("d").size(), 501u);
  EXPECT_LT(testing::bytes_freed_by(std::move(own)), 30'000);
}

}  // namespace
}  // namespace kubus::kit
