// The metrics of requests and calls that Guards need, as the nodes publish them. Without a Guard, a
// namespace keeps only sums of five minutes, which are the past of its next Guard. A process that
// doesn't lead listens too, and one that has just started asks the nodes for requests. Loop thread
// only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "services/common/kinds/test_requests/exchange.h"
#include "services/controllers/controller.h"
#include "services/history/kept/gauges.h"

namespace kubus::controllers::guard {

class RecentFigures {
 public:
  // `guarded_since` returns the creation time of the oldest Guard that may watch a namespace; 0:
  // there is none.
  RecentFigures(Shared& shared, std::function<int64_t(const std::string& ns)> guarded_since);
  RecentFigures(const RecentFigures&) = delete;

  // `owner`: as in kept::Query.
  kept::Measured of(const std::string& ns, const std::string& owner) const;
  // Rows name their Pods only if `detailed`, and while the namespace has a Guard.
  kept::MeasuredCalls calls_in(const std::string& ns, bool detailed) const;
  // Asks the nodes for what the namespace's Guards need from before this process started. Call it
  // for each round.
  void recall(const std::string& ns);
  int64_t listens_since() const { return listens_since_; }  // in Unix seconds

 private:
  struct Recalled {
    int64_t asked_at = 0;
    test_requests::Handle asking;
    std::map<std::tuple<requests::RouteName, std::string, int64_t>, requests::Figures>
        by_node_and_start;
  };

  void add(requests::Figures figures);
  void add(const calls::Figures& figures);
  void tidy();

  Shared& shared_;
  std::function<int64_t(const std::string&)> guarded_since_;
  std::map<requests::RouteName, std::deque<requests::Figures>> steps_;
  std::map<std::string, std::deque<calls::Figures>> calls_;  // by namespace
  int64_t listens_since_ = shared_.ports.clock.wall_seconds();
  std::map<std::string, Recalled> recalled_;  // by namespace
  std::unique_ptr<bus::Timer> timer_;         // while there are figures
  std::unique_ptr<bus::Subscription> subscription_, call_subscription_;
};

// Answers from those figures. It has neither logs nor usage.
class RecentGauges final : public kept::Gauges {
 public:
  // `readable` caches for each namespace whether the Guard's writer may read its calls.
  RecentGauges(inquiry::Source& writer, const RecentFigures& figures,
               std::map<std::string, bool>* readable)
      : Gauges(writer, nullptr), writer_(writer), figures_(figures), readable_(*readable) {}

  Result<kept::Measured> requests(const std::string& ns, const kept::Query& query,
                                  int64_t /*since*/) override {
    return figures_.of(ns, query.owner);
  }
  Result<kept::MeasuredCalls> calls(const std::string& ns, const kept::Query& query,
                                    int64_t since) override;
  std::vector<kept::Pressure> pressure(const Object& /*pod*/, int64_t /*since_ns*/,
                                       int64_t /*until_ns*/) override {
    return {};
  }
  Result<std::string> log(const ObjectKey& /*pod*/, const std::string& /*container*/,
                          int64_t /*since_ns*/, int64_t /*until_ns*/) override {
    return Error(Code::kMethodNotAllowed, "only the nodes have logs");
  }
  std::map<std::string, int64_t> cpu(const Object& /*pod*/, int64_t /*at_ns*/) override {
    return {};
  }

 private:
  inquiry::Source& writer_;
  const RecentFigures& figures_;
  std::map<std::string, bool>& readable_;
};

}  // namespace kubus::controllers::guard
