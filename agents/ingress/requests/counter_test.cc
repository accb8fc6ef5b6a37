// From haproxy's reports to the bus, and through real files to a node's answers.
#include "agents/ingress/requests/counter.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <filesystem>

#include "agents/ingress/requests/recall.h"
#include "bus/kit/testing/cluster.h"
#include "bus/request_subjects.h"
#include "services/common/kinds/request_files/answers.h"

namespace kubus::ingress {
namespace {

using ::testing::HasSubstr;

class Counting : public ::testing::Test {
 protected:
  Counting() {
    targets_.rules[0xa] = {{"shop", "ingresses", "web"}, "u1", 10, "a.b", "a.b/"};
    targets_.rules[0xb] = {{"blog", "ingresses", "web"}, "u2", 10, "c.d", "c.d/"};
    targets_.pods = {{"shop/web", ""}, {"shop/web 10.1.0.1", "web-0"}};
    targets_.logs_access = true;
    counter_.set_targets(targets_);
    pass(1);
  }
  ~Counting() override {
    pass(62);
    counter_.set_targets({});
    std::filesystem::remove_all(dir_);
  }

  void pass(int seconds) { c_.world.run_for(std::chrono::seconds(seconds)); }
  void report(int times, int status, const std::string& path,
              const char* target = "shop:web:80~a 10.1.0.1") {
    for (int i = 0; i < times; ++i)
      counter_.add(fmt::format("{} {} 89993 90000 -- 12 {} 1.2.3.4 GET {}\n",
                               ports_.clock.wall_ns() / 1'000'000, status, target, path));
    pass(3);
  }
  requests::Inquiry about(const std::string& ns, const std::string& owner = "ingress-web") {
    return {ns, {.until_ns = ports_.clock.wall_ns(), .owner = owner, .step_seconds = 60}};
  }
  uint64_t total(const requests::Inquiry& inquiry) {
    uint64_t out = 0;
    requests::each_record(read_figures(dir_, inquiry),
                          [&](const requests::Figures& f) { out += f.sum().total(); });
    return out;
  }

  kit::testing::Cluster c_;
  bus::Ports ports_ = c_.host("ingress").ports();
  std::string dir_ = fmt::format("{}requests-{}", ::testing::TempDir(), ::getpid());
  RequestCounter counter_{ports_, ClusterName("c"), "n1",
                          std::make_shared<requests::Appender>(dir_, 1 << 30)};
  Targets targets_;
  std::vector<requests::Figures> published_;
  std::unique_ptr<bus::Subscription> subscription_ = c_.host("reader").ports().bus.subscribe(
      bus::request_figures_in(bus::Subjects(ClusterName("c")), "shop"),
      [this](const bus::Message& m) {
        published_.push_back(requests::decode(as_text(m.payload.view())).value());
      });
};

TEST(Reports, HaveNoSchemeAndHost) {
  std::string room;
  EXPECT_EQ(without_origin("::1 GET https://ann@a.b/c?d", &room), "::1 GET /c?d");
  EXPECT_EQ(without_origin("GET https://a.b?c=/d", &room), "GET ?c=/d");
  EXPECT_EQ(without_origin("GET https://a.b", &room), "GET ");
  for (const char* line : {"GET /a?b=https://c/d", "OPTIONS *", ""})
    EXPECT_EQ(without_origin(line, &room), line);
}

TEST_F(Counting, ANewLeaderRecallsTheVisitorsRequestsOfOneNamespace) {
  const int64_t since = ports_.clock.wall_seconds();
  report(2, 200, "/");
  report(1, 200, "/", "blog:web:80~b 10.1.0.2");
  EXPECT_EQ(counter_.log_test({.status = 500, .target = "shop:web:80~a 10.1.0.1"}), "web-0");
  report(3, 500, "/");
  const bus::Subjects subjects{ClusterName("c")};
  auto serving = test_requests::serve_recalls(ports_.bus, subjects,
                                              std::bind_front(recall_figures, ports_, dir_, "n1"));
  pass(1);
  std::vector<requests::Figures> recalled;
  auto asking = test_requests::recall(c_.host("leader").ports(), subjects, Actor("controllers"),
                                      {"shop", since, INT64_MAX},
                                      [&](const requests::Figures& f) { recalled.push_back(f); });
  pass(1);
  ASSERT_EQ(recalled.size(), 2U);
  EXPECT_EQ(recalled[1].sum().total(), 3U);
  EXPECT_EQ(recalled, published_);
}

TEST_F(Counting, PublishesOnlyWhileThereAreRequests) {
  report(3, 502, "/\x1b[2J??token=hunter2");
  pass(300);
  ASSERT_EQ(published_.size(), 1U);
  requests::Tally tally = published_[0].rows.at({"a.b/", "web", "web-0"});
  EXPECT_EQ(tally.errors(), 3U);
  EXPECT_EQ(tally.latency_sum_ms, 21U) << "the time of the download doesn't count";
  EXPECT_THAT(read_access_log(dir_, about("shop")),
              HasSubstr("Z 1.2.3.4 GET /\\u001b[2J 502 12B 7ms web-0 a.b/\n"));
  EXPECT_THAT(metrics::text(), HasSubstr(R"(rule="a.b/",status="5xx"} 3)"));
  counter_.set_targets({});
  EXPECT_THAT(metrics::text(), ::testing::Not(HasSubstr("a.b/")));
}

TEST_F(Counting, OnlyPagesThatUsedToAnswerAreMissing) {
  report(3, 200, "/cart");
  for (const char* made_up : {"/wp-login.php", "/cart??id=999"}) {
    report(9, 404, made_up);
    EXPECT_EQ(published_.back().sum().missing_pages, 0U) << made_up;
  }
  report(2, 404, "/cart");
  EXPECT_EQ(published_.back().sum().missing_pages, 2U);
  report(1, 404, "/cart", "=a.b -");
  EXPECT_EQ(published_.size(), 4U) << "the rule is still there, so the request differs";
  targets_.rules[0xc] = targets_.rules.extract(0xa).mapped();
  counter_.set_targets(targets_);
  report(4, 404, "/cart", "=a.b -");
  report(5, 404, "/cart", "=other.host -");
  EXPECT_EQ(published_.back().sum().missing_pages, 4U);
  EXPECT_EQ(std::ranges::count(read_access_log(dir_, about("", "node-n1")), '\n'), 10);
  EXPECT_EQ(read_access_log(dir_, about("_", "node-n1")), "");
}

TEST_F(Counting, NotImplementedIsAnErrorOnlyForAPageThatUsedToAnswer) {
  report(2, 501, "/cart");
  EXPECT_EQ(published_.back().sum().errors(), 0U);
  report(3, 200, "/cart");
  report(2, 501, "/cart");
  EXPECT_EQ(published_.back().sum().errors(), 2U);
}

TEST_F(Counting, ARefusedPageIsMissingOnlyAfterAnEditOfItsRoute) {
  report(3, 200, "/upload");
  ++targets_.rules[0xa].revision;
  counter_.set_targets(targets_);
  report(1, 413, "/upload");
  EXPECT_EQ(published_.back().sum().missing_pages, 0U) << "only its status was written";
  ++targets_.rules[0xa].edition;
  counter_.set_targets(targets_);
  report(1, 413, "/upload");
  EXPECT_EQ(published_.back().sum().missing_pages, 1U);
}

TEST_F(Counting, TheMetricsOfVeryManyRulesFitIntoOneMessage) {
  constexpr uint64_t kRules = 3000;
  for (uint64_t id = 1; id <= kRules; ++id)
    targets_.rules[id] = {{"shop", "ingresses", "web"}, "u1", 10, "a.b", fmt::format("a.b/{}", id)};
  counter_.set_targets(targets_);
  for (uint64_t id = 1; id <= kRules; ++id)
    counter_.add(fmt::format("{} 200 0 7 -- 12 shop:web:80~{:x} 10.1.0.1 1.2.3.4 GET /\n",
                             ports_.clock.wall_ns() / 1'000'000, id));
  pass(3);
  EXPECT_LT(metrics::text().size(), 2U << 20);
  EXPECT_THAT(metrics::text(), HasSubstr(R"(rule="",status="2xx"} 2500)"));
}

TEST_F(Counting, EachRequestIsKeptOnceAlsoWhenItsIntervalHasExpired) {
  for (int i = 0; i < 200; ++i) report(1, 200, "/");
  pass(60);
  EXPECT_EQ(total(about("shop")), 200U);
  requests::trim_files(dir_, ::time(nullptr) + 1000, 86'400, {1 << 30, 1 << 30});
  EXPECT_EQ(total(about("shop", "statefulset-web")), 200U);
  EXPECT_EQ(total(about("blog", "")), 0U);
  requests::trim_files(dir_, ::time(nullptr) + 90'000, 86'400, {1 << 30, 1 << 30});
  EXPECT_TRUE(std::filesystem::is_empty(dir_));
}

TEST_F(Counting, AFloodDisplacesOnlyItsOwnLines) {
  report(1, 200, "/rare", "blog:web:80~b -");
  report(5000, 200, "/" + std::string(1000, 'x'));
  EXPECT_LE(requests::trim_files(dir_, 0, 0, {1 << 20, 2 << 20}).lines, 2U << 20);
  EXPECT_THAT(read_access_log(dir_, about("blog")), HasSubstr("/rare"));
  requests::Inquiry tail = about("shop");
  tail.tail_lines = 3;
  EXPECT_EQ(std::ranges::count(read_access_log(dir_, tail), '\n'), 3);
}

TEST_F(Counting, FoldersCountTowardsTheLimit) {
  constexpr int64_t kBlockBytes = 4 << 10, kRoom = 60 * kBlockBytes;
  requests::Appender files(dir_, 1 << 30);
  for (int i = 0; i < 100; ++i) {
    const requests::RouteName route{fmt::format("review-{}", i), "ingresses", "web"};
    ASSERT_TRUE(files.append({route, 1, requests::Series::kMinutes, 1, "a record"}));
  }
  EXPECT_EQ(requests::trim_files(dir_, 0, 0, {kRoom, kRoom}).figures, uint64_t{kRoom});
  const auto entries = std::ranges::distance(std::filesystem::recursive_directory_iterator(dir_));
  EXPECT_EQ(entries * kBlockBytes, kRoom);
}

TEST_F(Counting, APurgeOrALaterNamespaceHidesEarlierRequests) {
  report(1, 200, "/secret");
  requests::Inquiry later = about("shop");
  later.query.after = 10;
  EXPECT_EQ(read_access_log(dir_, later), "");
  EXPECT_EQ(total(later), 0U);
  kept::Purges purges{{kept::purge_key("shop", ""), 11}};
  ASSERT_TRUE(requests::purge_files(dir_, purges));
  EXPECT_EQ(read_access_log(dir_, about("shop")), "");
  report(1, 200, "/next");
  ASSERT_TRUE(requests::purge_files(dir_, purges));
  EXPECT_THAT(read_access_log(dir_, about("shop")), HasSubstr("/next"));
}

}  // namespace
}  // namespace kubus::ingress
