// Lists whose pages a test writes itself, with clients that read, pause or leave.
#include "services/gateway/lists.h"

#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <deque>

#include "bus/sim/world.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/writer/packed_text.h"
#include "services/gateway/testing/exchange.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;
using std::chrono::seconds;

// Answers each request for a list with the next page, and keeps what was requested.
class PageStore {
 public:
  explicit PageStore(bus::Ports ports) : bus_(ports.bus) {
    requests_ = bus_.subscribe(subjects_.all_api(), [this](bus::Message m) { on_request(m); });
  }

  void add(std::string_view items, uint64_t count, std::string_view token = "") {
    wire::OutcomeT page;
    page.text.assign(items.begin(), items.end());
    page.count = count;
    page.continue_token = token;
    page.revision = 7;
    pages.push_back(std::move(page));
  }
  void add_failure(Code code, int retry_after_seconds) {
    wire::OutcomeT page;
    page.failure = std::make_unique<wire::FailureT>();
    page.failure->reason = status_reason(code);
    page.failure->message = "the store's words";
    page.failure->retry_after_seconds = retry_after_seconds;
    pages.push_back(std::move(page));
  }

  std::deque<wire::OutcomeT> pages;
  std::vector<wire::OperationT> requested;

 private:
  void on_request(const bus::Message& message) {
    wire::RequestT request;
    flatbuffers::GetRoot<wire::Request>(message.payload.data())->UnPackTo(&request);
    requested.push_back(*request.operations.at(0));
    ASSERT_FALSE(pages.empty()) << "a page too many was requested";
    auto reply = std::make_unique<wire::ReplyT>();
    reply->id = request.id;
    reply->outcomes.push_back(std::make_unique<wire::OutcomeT>(std::move(pages.front())));
    pages.pop_front();
    wire::RepliesT replies;
    replies.replies.push_back(std::move(reply));
    flatbuffers::FlatBufferBuilder builder;
    builder.Finish(wire::CreateReplies(builder, &replies));
    bus_.publish(bus::Subject::received(message.reply),
                 {builder.GetBufferPointer(), builder.GetSize()});
  }

  bus::Bus& bus_;
  bus::Subjects subjects_{ClusterName("test")};
  std::unique_ptr<bus::Subscription> requests_;
};

struct ListsTest : testing::Test {
  std::shared_ptr<FakeExchange> list(const std::string& query = "", const std::string& accept = "",
                                     const std::string& method = "GET") {
    auto e = std::make_shared<FakeExchange>(method, "/api/v1/configmaps?" + query);
    if (!accept.empty()) e->r.headers.emplace("accept", accept);
    return start(e, schema::builtin_kind("", "configmaps"));
  }
  std::shared_ptr<FakeExchange> start(std::shared_ptr<FakeExchange> e,
                                      const schema::KindInfo& kind) {
    ResourcePath path;
    path.kind = &kind;
    auto format = negotiate(e->r, &kind);
    EXPECT_TRUE(format);
    lists.answer(e, path, *format, [this] { ++failures; });
    return e;
  }
  void run() { world.run_for(seconds(1)); }

  bus::sim::World world{3};
  PageStore store{world.add_host("store").ports()};
  bus::Ports ports = world.add_host("gateway").ports();
  kit::Client client{ports, {.cluster = ClusterName("test"), .actor = Actor("gateway")}};
  Lists lists{ports, client};
  int failures = 0;
};

constexpr const char* kTable = "application/json;as=Table;v=v1;g=meta.k8s.io";

TEST_F(ListsTest, OnePageIsACompleteAnswer) {
  store.add(R"({"n":1},{"n":2})", 2);
  auto e = list();
  run();
  EXPECT_EQ(e->status, 200);
  EXPECT_FALSE(e->streamed);
  EXPECT_EQ(e->type, "application/json");
  EXPECT_EQ(e->body,
            R"({"kind":"ConfigMapList","apiVersion":"v1","metadata":{"resourceVersion":"7"},)"
            R"("items":[{"n":1},{"n":2}]})");
  EXPECT_EQ(store.requested.at(0).form, wire::ListForm::Json);
  EXPECT_EQ(store.requested.at(0).api_version, "v1");
  EXPECT_EQ(e.use_count(), 1);
}

TEST_F(ListsTest, ManyPagesAreAStream) {
  store.add("", 0, "a");  // the selector matched nothing there
  store.add("1,2", 2, "b");
  store.add("", 0, "c");
  store.add("3", 1);
  auto e = list();
  run();
  EXPECT_TRUE(e->streamed && e->limited && e->finished);
  EXPECT_EQ(e->body,
            R"({"kind":"ConfigMapList","apiVersion":"v1","metadata":{"resourceVersion":"7"},)"
            R"("items":[1,2,3]})");
  std::vector<std::string> tokens;
  for (const auto& op : store.requested) tokens.push_back(op.continue_token);
  EXPECT_EQ(tokens, (std::vector<std::string>{"", "a", "b", "c"}));
  EXPECT_EQ(e.use_count(), 1);
}

TEST_F(ListsTest, APageMayBeCompressed) {
  std::string item = '"' + std::string(1000, 'x') + '"', packed = item;
  writer::pack_text(1, &packed);
  store.add(packed, 1, "a");
  store.add("2", 1);
  auto e = list();
  run();
  EXPECT_TRUE(e->body.ends_with("[" + item + ",2]}")) << e->body;
  EXPECT_EQ(store.requested.at(0).max_bytes, writer::kMaxPlainText);
  store.add(packed.substr(0, packed.size() - 1), 1);
  e = list();
  run();
  EXPECT_EQ(e->status, 500);
}

TEST_F(ListsTest, ALimitSpansPagesAndPutsTheTokenLast) {
  store.add("1,2,3", 3, "a");
  store.add("4,5", 2, "b");
  store.pages.back().remaining = 9;
  std::string issued = std::to_string(ports.clock.wall_seconds());
  auto e = list("limit=5");
  run();
  ASSERT_EQ(store.requested.size(), 2u);
  EXPECT_EQ(store.requested[0].limit, 5u);
  EXPECT_EQ(store.requested[1].limit, 2u);
  EXPECT_EQ(e->body, R"({"kind":"ConfigMapList","apiVersion":"v1","items":[1,2,3,4,5],"metadata":)"
                     R"({"resourceVersion":"7","continue":"b.)" +
                         issued + R"(","remainingItemCount":9}})");
  EXPECT_TRUE(e->finished);
}

TEST_F(ListsTest, ALargeTableIsNotCut) {
  for (const char* limit : {"limit=499", "limit=500", "limit=500&continue=a"}) {
    store.add("1", 1);
    list(limit, kTable);
    run();
  }
  std::vector<uint32_t> limits;
  for (const auto& op : store.requested) limits.push_back(op.limit);
  EXPECT_EQ(limits, (std::vector<uint32_t>{499, 0, 500}));
}

TEST_F(ListsTest, ALimitInOnePageIsACompleteAnswer) {
  store.add("1,2", 2, "a");
  auto e = list("limit=2");
  run();
  EXPECT_FALSE(e->streamed);
  EXPECT_TRUE(json::parse(e->body).at("metadata").at("continue").as_string().starts_with("a."));
}

TEST_F(ListsTest, AnOldTokenExpiresAndIsReplaced) {
  auto token_after = [&](const std::string& token, int status) {
    if (status == 200) store.add("1", 1, "a");
    auto e = list("limit=1&continue=" + token);
    run();
    EXPECT_EQ(e->status, status);
    return std::string(json::parse(e->body).at("metadata").at("continue").as_string());
  };
  std::string token = token_after("", 200);
  world.run_for(seconds(280));
  token_after(token, 200);
  EXPECT_EQ(store.requested.back().continue_token, "a");
  world.run_for(seconds(20));
  token = token_after(token, 410);
  world.run_for(seconds(300));
  token_after(token_after(token, 410), 200);
  EXPECT_EQ(store.requested.back().continue_token, "~a");
}

TEST_F(ListsTest, ASlowClientHoldsBackItsOwnListOnly) {
  const std::string kPage = "\"" + std::string(1 << 20, 'x') + "\"";
  for (const char* token : {"a", "b", "c", ""}) store.add(kPage, 1, token);
  auto slow = list();
  slow->stuck = true;
  run();
  EXPECT_EQ(store.requested.size(), 2u) << "one page with the client, one here";
  EXPECT_LT(slow->queued, kPage.size() + 1000);
  store.pages.emplace_front();
  auto fast = list();
  run();
  EXPECT_TRUE(fast->finished);
  slow->take();
  run();
  EXPECT_EQ(store.requested.size(), 4u);
  EXPECT_LT(slow->queued, kPage.size() + 1000);
  while (!slow->finished) {
    ASSERT_GT(slow->queued, 0u);
    slow->take();
    run();
  }
  EXPECT_EQ(json::parse(slow->body).at("items").as_array().size(), 4u);
}

TEST_F(ListsTest, AClientThatLeavesEndsTheRequests) {
  for (const char* token : {"a", "b", "c"})
    store.add("\"" + std::string(100'000, 'x') + "\"", 1, token);
  auto e = list();
  e->stuck = true;
  run();
  e->gone();
  EXPECT_EQ(e.use_count(), 1);
  e->take();
  run();
  EXPECT_EQ(store.requested.size(), 2u);
  EXPECT_EQ(failures, 0);
}

TEST_F(ListsTest, AnErrorBeforeTheFirstByteIsAStatus) {
  store.add_failure(Code::kForbidden, 0);
  auto e = list();
  run();
  EXPECT_EQ(e->status, 403);
  EXPECT_EQ(json::parse(e->body).at("message"), "the store's words");
  EXPECT_EQ(failures, 1);
  EXPECT_EQ(list("limit=x")->status, 400);
  EXPECT_EQ(failures, 2);
}

TEST_F(ListsTest, AnErrorInTheMiddleBreaksTheAnswerOff) {
  store.add("1", 1, "a");
  store.add_failure(Code::kExpired, 0);
  auto e = list();
  run();
  EXPECT_TRUE(e->streamed);
  EXPECT_FALSE(e->finished);
  EXPECT_EQ(e.use_count(), 1) << "the connection closes with its exchange";
  EXPECT_EQ(failures, 1);
}

TEST_F(ListsTest, ABusyStoreIsAskedAgainAfterItsDelay) {
  store.add("1", 1, "a");
  store.add_failure(Code::kTooManyRequests, 3);
  store.add("2", 1);
  auto e = list();
  world.run_for(seconds(2));
  EXPECT_EQ(store.requested.size(), 2u);
  world.run_for(seconds(2));
  EXPECT_TRUE(e->finished);
  EXPECT_EQ(store.requested.at(2).continue_token, "a");
  EXPECT_EQ(json::parse(e->body).at("items"), json::value({1, 2}));
}

TEST_F(ListsTest, ABusyStoreIsReportedWhenPatienceEnds) {
  for (int i = 0; i < 4; ++i) store.add_failure(Code::kTooManyRequests, 3);
  auto e = list();
  world.run_for(seconds(20));
  EXPECT_EQ(e->status, 429);
  EXPECT_TRUE(store.pages.empty());
}

TEST_F(ListsTest, AnItemWithoutTextIsWrittenHere) {
  wire::OutcomeT page;
  page.items.push_back(std::make_unique<wire::BytesT>());
  const auto& kind = schema::builtin_kind("", "configmaps");
  page.items[0]->bytes = *codec::from_json(kind, R"({"metadata":{"name":"a"}})", nullptr);
  store.pages.push_back(std::move(page));
  auto e = list();
  run();
  EXPECT_EQ(json::parse(e->body).at("items").at(0).at("metadata").at("name"), "a");
}

TEST_F(ListsTest, YamlIsWrittenPageByPage) {
  store.add(R"({"a":"1"},{"b":["x\ny"]})", 2, "t");
  store.add("", 0, "u");
  store.add(R"({"c":{}})", 1);
  auto e = list("limit=9", "application/yaml");
  run();
  EXPECT_EQ(e->type, "application/yaml");
  EXPECT_TRUE(e->streamed && e->finished);
  auto documents = codec::parse_yaml(e->body);
  ASSERT_TRUE(documents) << documents.error().message << "\n" << e->body;
  EXPECT_EQ(documents->at(0).value, json::parse(R"({"kind":"ConfigMapList","apiVersion":"v1",)"
                                                R"("items":[{"a":"1"},{"b":["x\ny"]},{"c":{}}],)"
                                                R"("metadata":{"resourceVersion":"7"}})"));
}

TEST_F(ListsTest, AnEmptyListHasItems) {
  for (const char* accept : {"application/yaml", "application/json"}) {
    store.add("", 0, "a");
    store.add("", 0);
    store.add("", 0);
    for (int i = 0; i < 2; ++i) {
      auto e = list("", accept);
      run();
      auto documents = codec::parse_yaml(e->body);
      ASSERT_TRUE(documents) << e->body;
      EXPECT_EQ(documents->at(0).value.at("items"), json::array()) << e->body;
    }
  }
}

TEST_F(ListsTest, MalformedItemsAreNoYaml) {
  store.add("{", 1);
  auto e = list("", "application/yaml");
  run();
  EXPECT_EQ(e->status, 500);
}

TEST_F(ListsTest, ATableHasRowsAndColumns) {
  store.add(R"({"cells":["a"]})", 1, "t");
  store.add(R"({"cells":["b"]})", 1);
  auto e = list("includeObject=Object", kTable);
  run();
  EXPECT_EQ(store.requested.at(0).form, wire::ListForm::Rows);
  EXPECT_EQ(store.requested.at(0).include, wire::RowObject::Whole);
  json::value table = json::parse(e->body);
  EXPECT_EQ(table.at("kind"), "Table");
  EXPECT_EQ(table.at("columnDefinitions").at(0).at("name"), "Name");
  EXPECT_EQ(table.at("rows").at(1).at("cells").at(0), "b");
}

TEST_F(ListsTest, MetadataOnly) {
  store.add("{}", 1);
  auto e = list("", "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io");
  run();
  EXPECT_EQ(store.requested.at(0).form, wire::ListForm::Metadata);
  json::value body = json::parse(e->body);
  EXPECT_EQ(body.at("kind"), "PartialObjectMetadataList");
  EXPECT_EQ(body.at("apiVersion"), "meta.k8s.io/v1");
}

TEST_F(ListsTest, AnotherServedVersion) {
  schema::KindInfo old = schema::builtin_kind("apps", "deployments");
  old.version = "v1beta2";
  store.add("{}", 1);
  auto e = start(std::make_shared<FakeExchange>("GET", "/apis/apps/v1beta2/deployments"), old);
  run();
  EXPECT_EQ(store.requested.at(0).api_version, "apps/v1beta2");
  EXPECT_EQ(json::parse(e->body).at("apiVersion"), "apps/v1beta2");
}

TEST_F(ListsTest, AHeadNeedsOnePage) {
  store.add("1", 1, "a");
  auto e = list("", "", "HEAD");
  run();
  EXPECT_EQ(e->status, 200);
  EXPECT_FALSE(e->streamed);
}

}  // namespace
}  // namespace kubus::gateway
