// Tests lists that workers read: pages beside writes, Secrets, JSON texts and rows.
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/writer/object_writer.h"
#include "schemas/lib/writer/packed_text.h"
#include "services/common/host/secrets/keyring.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

namespace json = boost::json;

void make(StoreWorld& w, const std::string& name, const std::string& value = "1") {
  json::value map{{"metadata", {{"name", name}}}, {"data", {{"k", value}}}};
  Got got = w.create("configmaps", "shop", json::serialize(map));
  ASSERT_TRUE(got) << got.message();
}

void make_namespace(StoreWorld& w) {
  ASSERT_TRUE(w.create("namespaces", "", R"({"metadata":{"name":"shop"}})"));
}

wire::RequestT list_request(uint32_t limit = 0, const std::string& token = "",
                            const std::string& resource = "configmaps") {
  auto request = StoreWorld::request(wire::Verb::List, resource, "shop", "");
  request.operations[0]->limit = limit;
  request.operations[0]->continue_token = token;
  return request;
}

// Sends a write without waiting for its answer.
void write(StoreWorld& w, wire::RequestT request) {
  w.client("cli:writer").call(std::move(request), [](const Result<kit::Answer>&) {});
}

void write_some(StoreWorld& w, int round) {
  std::string name = "m" + std::to_string(10 + round * 3), patch = R"({"data":{"k":"new"}})";
  auto change = StoreWorld::request(wire::Verb::Patch, "configmaps", "shop", name);
  change.operations[0]->patch_type = wire::PatchType::Merge;
  change.operations[0]->patch.assign(patch.begin(), patch.end());
  write(w, std::move(change));
  write(w, StoreWorld::request(wire::Verb::Delete, "configmaps", "shop",
                               "m" + std::to_string(11 + round * 3)));
  auto add = StoreWorld::request(wire::Verb::Create, "configmaps", "shop", name + "-new");
  add.operations[0]->object =
      StoreWorld::encode("configmaps", {{"metadata", {{"name", name + "-new"}}}});
  write(w, std::move(add));
}

TEST(Lists, PagesBesideWritesAreTheStateOfOneRevision) {
  StoreWorld w;
  make_namespace(w);
  for (int i = 10; i < 40; ++i) make(w, "m" + std::to_string(i));
  std::vector<json::value> items;
  std::string token;
  uint64_t revision = 0;
  int round = 0;
  do {
    write_some(w, round++);
    Got page = w.call(list_request(7, token));
    ASSERT_TRUE(page) << page.message();
    if (revision == 0) revision = page.revision();
    EXPECT_EQ(page.revision(), revision);
    items.insert(items.end(), page.items.begin(), page.items.end());
    token = page.outcome.continue_token;
    // The last pages are read without the snapshot of the first.
    if (round == 3) w.world.run_for(std::chrono::seconds(20));
  } while (!token.empty());
  EXPECT_GT(round, 3);
  auto exact = list_request();
  exact.operations[0]->revision = revision;
  exact.operations[0]->match = wire::ListMatch::Exact;
  EXPECT_EQ(items, w.call(std::move(exact)).items);
  EXPECT_GT(w.call(list_request()).revision(), revision);
}

TEST(Lists, DontDelayWrites) {
  StoreWorld w;
  make_namespace(w);
  for (const char* lane : {"list 0", "list 1"})
    w.host("store").slow_lane(lane, std::chrono::seconds(1));
  std::optional<Result<kit::Answer>> answer;
  w.client("admin").call(list_request(), [&](Result<kit::Answer> a) { answer = std::move(a); });
  w.world.run_for(std::chrono::milliseconds(5));
  make(w, "a");
  EXPECT_FALSE(answer);
  ASSERT_TRUE(w.world.run_until([&] { return answer.has_value(); }));
  ASSERT_TRUE(answer->ok());
  EXPECT_EQ((*answer)->outcome().items(), nullptr);  // as the state was when it began
}

TEST(Lists, ManyAtOnceAreRefusedForOneCallerOnly) {
  StoreWorld w;
  make_namespace(w);
  for (const char* actor : {"cli:noisy", "cli:quiet"}) w.client(actor);
  w.world.faults().latency_most = w.world.faults().latency_least;
  int done = 0, busy = 0;
  bool quiet = false;
  for (int i = 0; i < 500; ++i) {
    w.client("cli:noisy").call(list_request(), [&](const Result<kit::Answer>& a) {
      ++done;
      busy += !a.ok() && a.error().code == Code::kTooManyRequests;
    });
  }
  w.client("cli:quiet").call(list_request(), [&](const Result<kit::Answer>& a) {
    quiet = a.ok() && done - busy < 20;
  });
  ASSERT_TRUE(w.world.run_until([&] { return done == 500; }));
  EXPECT_GT(busy, 0);
  EXPECT_LT(busy, 400);
  EXPECT_TRUE(quiet);
}

TEST(Lists, DecryptSecrets) {
  StoreOptions options;
  options.state.read_keys = []() -> Result<secrets::KeyRing> {
    secrets::KeyRing ring;
    ring.add_newest(secrets::key_of(secrets::KeyBytes{7}, ""));
    return ring;
  };
  StoreWorld w(1, options);
  make_namespace(w);
  for (const char* name : {"a", "b"}) {
    std::string text =
        std::string(R"({"metadata":{"name":")") + name + R"("},"data":{"k":"eA=="}})";
    ASSERT_TRUE(w.create("secrets", "shop", text));
    w.world.run_for(std::chrono::seconds(name[0] == 'a' ? 2 : 0));  // in the tables, in the journal
  }
  Got got = w.list("secrets", "shop");
  ASSERT_EQ(got.items.size(), 2u) << got.message();
  EXPECT_EQ(got.items[0], w.get("secrets", "shop", "a").object);
  EXPECT_EQ(got.items[1], w.get("secrets", "shop", "b").object);
  EXPECT_EQ(got.items[1].at("data").at("k"), "eA==");
}

// ---- texts ----

std::string text_of_page(const Got& got) {
  return {got.outcome.text.begin(), got.outcome.text.end()};
}

TEST(Lists, TextsAreThoseOfSingleObjects) {
  StoreWorld w;
  make_namespace(w);
  for (const char* name : {"a", "b", "c"}) make(w, name, "\"x\"\n");
  // Ages are in minutes, so the time of the request doesn't matter.
  w.world.run_for(std::chrono::seconds(15 * 60 + 30));
  Got objects = w.call(list_request());
  ASSERT_EQ(objects.outcome.items.size(), 3u);
  int64_t now = w.host("store").ports().clock.wall_seconds();
  for (auto form : {wire::ListForm::Json, wire::ListForm::Metadata, wire::ListForm::Rows}) {
    for (auto include :
         {wire::RowObject::Metadata, wire::RowObject::None, wire::RowObject::Whole}) {
      writer::ObjectWriter writer(kind("configmaps"), static_cast<writer::Form>(form),
                                  static_cast<writer::RowObject>(include), now);
      std::string expected;
      for (const auto& item : objects.outcome.items) {
        if (!expected.empty()) expected += ',';
        writer.write(Object::trusted(kind("configmaps"), Payload(item->bytes)), &expected);
      }
      // The second is read by the loop.
      for (bool exact : {false, true}) {
        auto request = list_request();
        wire::OperationT& op = *request.operations[0];
        op.form = form;
        op.include = include;
        op.revision = exact ? objects.revision() : 0;
        op.match = exact ? wire::ListMatch::Exact : wire::ListMatch::Unset;
        Got got = w.call(std::move(request));
        EXPECT_EQ(text_of_page(got), expected) << got.message();
        EXPECT_EQ(got.outcome.count, 3u);
        EXPECT_TRUE(got.outcome.items.empty());
      }
    }
  }
}

TEST(Lists, PagesHoldWhatFits) {
  StoreWorld w;
  make_namespace(w);
  for (char c = 'a'; c < 'm'; ++c) make(w, std::string(1, c), std::string(300 << 10, c));
  auto count = [&](wire::ListForm form, uint32_t limit) {
    auto request = list_request(limit);
    request.operations[0]->form = form;
    Got got = w.call(std::move(request));
    EXPECT_TRUE(got) << got.message();
    size_t n = form == wire::ListForm::Objects ? got.items.size() : got.outcome.count;
    EXPECT_EQ(got.outcome.continue_token.empty(), n == 12);
    EXPECT_EQ(got.outcome.remaining.value_or(0), 12 - n);
    return n;
  };
  EXPECT_EQ(count(wire::ListForm::Objects, 0), 2u);
  EXPECT_EQ(count(wire::ListForm::Objects, 12), 7u);
  EXPECT_EQ(count(wire::ListForm::Objects, 5), 5u);
  EXPECT_EQ(count(wire::ListForm::Json, 0), 3u);
  EXPECT_EQ(count(wire::ListForm::Json, 12), 6u);
  EXPECT_EQ(count(wire::ListForm::Rows, 0), 12u);
}

// Each character takes six bytes in JSON.
TEST(Lists, TextsAreCompressedOnlyForAGatewayThatAsks) {
  StoreWorld w;
  make_namespace(w);
  make(w, "a", std::string(10'000, 'x'));
  auto text_for = [&](const std::string& actor, uint32_t max_bytes) {
    auto request = list_request();
    request.operations[0]->form = wire::ListForm::Json;
    request.operations[0]->max_bytes = max_bytes;
    if (actor == "gateway") {
      request.on_behalf_of = std::make_unique<wire::IdentityT>();
      request.on_behalf_of->user = "jane";
      request.on_behalf_of->groups = {"system:masters"};
    }
    return w.call(std::move(request), actor).outcome.text;
  };
  Buffer plain = text_for("admin", 100), packed = text_for("gateway", 100);
  EXPECT_GT(plain.size(), 10'000u);
  EXPECT_EQ(text_for("gateway", 0), plain);
  EXPECT_LT(packed.size(), 1000u);
  EXPECT_EQ(as_text(writer::unpack_text(Payload(packed)).value().view()), as_text(plain));
}

TEST(Lists, AnObjectWhoseTextExceedsAMessageComesAsItIs) {
  StoreWorld w;
  make_namespace(w);
  make(w, "a");
  make(w, "b", std::string(700'000, '\x01'));
  make(w, "c");
  std::string token, pages;
  do {
    auto request = list_request(0, token);
    request.operations[0]->form = wire::ListForm::Json;
    Got got = w.call(std::move(request));
    ASSERT_TRUE(got) << got.message();
    EXPECT_EQ(got.outcome.count, 1u);
    EXPECT_EQ(got.outcome.items.size() + !got.outcome.text.empty(), 1u);
    pages += got.outcome.text.empty() ? "object " : "text ";
    token = got.outcome.continue_token;
  } while (!token.empty());
  EXPECT_EQ(pages, "text object text ");
}

TEST(Lists, UnknownFormsAndVersionsAreRefused) {
  StoreWorld w;
  auto code = [&](int form, int include, const char* version) {
    auto request = list_request();
    wire::OperationT& op = *request.operations[0];
    op.form = static_cast<wire::ListForm>(form);
    op.include = static_cast<wire::RowObject>(include);
    op.api_version = version;
    Got got = w.call(std::move(request));
    return got ? Code::kInternal : got.code();
  };
  EXPECT_EQ(code(1, 0, "v1"), Code::kInternal);
  EXPECT_EQ(code(1, 0, "v2"), Code::kBadRequest);
  EXPECT_EQ(code(4, 0, ""), Code::kBadRequest);
  EXPECT_EQ(code(3, 3, ""), Code::kBadRequest);
}

TEST(LongSelectors, GetShortPagesThatMissNothing) {
  constexpr size_t kObjects = 100;
  StoreWorld w;
  make_namespace(w);
  for (size_t i = 0; i < kObjects; ++i) make(w, "m" + std::to_string(i));
  std::string fields;
  for (int i = 0; i < 1000; ++i) fields += "metadata.name!=other,";
  for (wire::Verb verb : {wire::Verb::List, wire::Verb::DeleteCollection}) {
    size_t objects = 0, pages = 0;
    std::string token;
    do {
      wire::RequestT request = list_request(0, token);
      request.operations[0]->verb = verb;
      request.operations[0]->field_selector = fields;
      Got page = w.call(std::move(request));
      ASSERT_TRUE(page) << page.message();
      objects += page.items.size();
      token = page.outcome.continue_token;
      ++pages;
    } while (!token.empty());
    EXPECT_EQ(objects, kObjects);
    EXPECT_GT(pages, 1u);
  }
}

}  // namespace
}  // namespace kubus::store::testing
