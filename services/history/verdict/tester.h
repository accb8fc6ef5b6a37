// Sends the test requests for a change, and counts their replies like visitors' requests. Blocks.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "services/common/kinds/test_requests/test_requests.h"
#include "services/history/verdict/judge.h"

namespace kubus::verdict {

// Returns a reply as one request, or as none if it shows nothing of the application. An answer that
// isn't the expected page counts as a missing page. Pure.
requests::Tally tally_of(const test_requests::Reply& reply, bool expects_page);

class Tester {
 public:
  Tester(std::string ns, test_requests::Plan plan) : ns_(std::move(ns)), plan_(std::move(plan)) {}

  const std::string& ns() const { return ns_; }
  // Call it first, with the rights of the change's author.
  Status find_targets(inquiry::Source& source, const inquiry::Events& change,
                      const WatchList& watched);
  // Uses the baselines of an earlier release that is still undecided, where they are better. That
  // release may be the reason why a target failed before this one.
  void inherit(const test_requests::Plan& earlier);
  // Sends the requests that are due, and replaces `facts->tests`.
  void test(const test_requests::Sender& send, Facts* facts);

 private:
  struct Results {
    std::vector<requests::Figures> steps;
    int64_t connected_at = 0;       // if the last connection to a Service succeeded
    int64_t uncertified_since = 0;  // if the last reply has found a wrong certificate
  };

  test_requests::Baseline baseline_of(const test_requests::Target& target) const;
  bool is_named(const test_requests::Target& target) const;
  bool has_target(const test_requests::Target& target) const;
  size_t count_due(const test_requests::Target& target, const Facts& facts) const;
  void record(const test_requests::Target& target, const test_requests::Reply& reply, int64_t time);
  void send_round(const test_requests::Sender& send, bool with_ports, Facts* facts);
  void report(Facts* facts) const;
  void report_gaps(const ObjectKey& route, const test_requests::Target& target, Facts* facts) const;

  std::string ns_;
  test_requests::Plan plan_;
  std::map<requests::RouteName, requests::Limits> limits_;
  std::map<test_requests::Target, Results> results_;
  int64_t sent_at_ = 0;
};

}  // namespace kubus::verdict
