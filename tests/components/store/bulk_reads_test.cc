// Tests large history reads, alone and beside writers.
#include <gtest/gtest.h>

#include <functional>

#include "schemas/bus/event_generated.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

using std::chrono::milliseconds;

constexpr int kPast = 3000;  // revisions

bus::Instant now(StoreWorld& w) {
  return w.host("watch").ports().clock.now();
}

void write_past(StoreWorld& w) {
  constexpr int kAtOnce = 250;
  for (int done = 0; done < kPast; done += kAtOnce) {
    wire::RequestT all;
    for (int i = 0; i < kAtOnce; ++i) {
      std::string name = "past-" + std::to_string(done + i);
      auto one = StoreWorld::request(wire::Verb::Create, "configmaps", "default", name);
      one.operations[0]->object =
          StoreWorld::encode("configmaps", parse(R"({"metadata":{"name":")" + name + R"("}})"));
      all.operations.push_back(std::move(one.operations[0]));
    }
    ASSERT_TRUE(w.call(std::move(all)));
  }
}

// Clients that each change their own object again as soon as they get a reply.
class Writers {
 public:
  explicit Writers(StoreWorld& w) : w_(w) {
    for (int i = 0; i < 10; ++i) change("past-" + std::to_string(i));
  }
  ~Writers() {
    on_ = false;
    w_.world.run_for(milliseconds(200));
  }

 private:
  void change(const std::string& name) {
    auto r = StoreWorld::request(wire::Verb::Patch, "configmaps", "default", name);
    std::string text = R"({"data":{"n":")" + std::to_string(++count_) + R"("}})";
    r.operations[0]->patch_type = wire::PatchType::Merge;
    r.operations[0]->patch.assign(text.begin(), text.end());
    w_.client("writer").call(std::move(r), [this, name](const Result<kit::Answer>&) {
      if (on_) change(name);
    });
  }
  StoreWorld& w_;
  int count_ = 0;
  bool on_ = true;
};

// Requests one page after another, like kubus backup.
class Reader {
 public:
  explicit Reader(StoreWorld& w) : w_(w) { ask("0"); }

  int pages = 0;
  bool failed = false, done = false;

 private:
  void ask(const std::string& token) {
    wire::RequestT r;
    auto op = std::make_unique<wire::OperationT>();
    op->verb = wire::Verb::Archive;
    op->revision = kPast;
    op->continue_token = token;
    op->max_bytes = 4096;
    r.operations.push_back(std::move(op));
    w_.client("admin").call(std::move(r), [this](const Result<kit::Answer>& answer) {
      failed = !answer || !kit::status_of(answer->outcome());
      if (failed) return;
      ++pages;
      const auto* next = answer->outcome().continue_token();
      done = next == nullptr || next->size() == 0;
      if (!done) ask(next->str());
    });
  }
  StoreWorld& w_;
};

TEST(BulkReads, RunAtFullSpeedAlone) {
  StoreWorld w;
  write_past(w);
  Reader reader(w);
  ASSERT_TRUE(w.world.run_until([&] { return reader.done; }, std::chrono::seconds(5)));
  EXPECT_EQ(w.store().stats().reads_held, 0u);
}

TEST(BulkReads, GetAShareBesideManyWrites) {
  StoreWorld w;
  write_past(w);
  Reader alone(w);
  bus::Instant began = now(w);
  ASSERT_TRUE(w.world.run_until([&] { return alone.done; }, std::chrono::seconds(5)));
  bus::Duration took = now(w) - began;

  auto writers = std::make_unique<Writers>(w);
  w.world.run_for(milliseconds(100));
  began = now(w);
  Reader beside(w);
  ASSERT_TRUE(w.world.run_until([&] { return beside.done; }, std::chrono::minutes(1)));
  EXPECT_FALSE(beside.failed);
  EXPECT_GT(now(w) - began, took * 4);
  EXPECT_GT(w.store().stats().reads_held, 0u);

  Reader cut(w);
  w.world.run_for(milliseconds(20));
  ASSERT_FALSE(cut.done);
  writers.reset();
  began = now(w);
  ASSERT_TRUE(w.world.run_until([&] { return cut.done; }, std::chrono::minutes(1)));
  EXPECT_LT(now(w) - began, took * 2 + milliseconds(400));
}

TEST(BulkReads, AFollowerFarBehindCatchesUp) {
  StoreWorld w;
  write_past(w);
  Writers writers(w);
  w.world.run_for(milliseconds(100));
  uint64_t at = 1, head = 2;
  bool held = false;
  for (int pages = 0; at < head; ++pages) {
    ASSERT_LT(pages, 100);
    auto r = StoreWorld::request(wire::Verb::EventsAfter, "configmaps", "", "");
    r.operations[0]->after = at;
    Got got = w.call(std::move(r));
    ASSERT_TRUE(got) << got.message();
    if (got.outcome.events.empty()) break;
    const auto& last = got.outcome.events.back()->bytes;
    at = flatbuffers::GetRoot<wire::Event>(last.data())->revision();
    head = got.outcome.head;
    held |= w.store().stats().reads_held > 0;
  }
  EXPECT_TRUE(held);
}

TEST(BulkReads, AnswerBeforeTheirClientTimesOut) {
  StoreWorld w;
  write_past(w);
  Writers writers(w);
  w.world.run_for(milliseconds(100));
  kit::ClientOptions options = w.client_options("admin");
  options.timeout = milliseconds(100);
  kit::Client hasty(w.host("hasty").ports(), options);
  int answered = 0;
  for (int i = 0; i < 20; ++i) {
    wire::RequestT r;
    auto op = std::make_unique<wire::OperationT>();
    op->verb = wire::Verb::Archive;
    op->revision = kPast;
    op->continue_token = "1";
    op->max_bytes = 4096;
    r.operations.push_back(std::move(op));
    hasty.call(std::move(r), [&](const Result<kit::Answer>& answer) { answered += answer.ok(); });
  }
  w.world.run_for(milliseconds(200));
  EXPECT_EQ(answered, 20);
}

}  // namespace
}  // namespace kubus::store::testing
