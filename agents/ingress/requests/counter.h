// Turns haproxy's reports into figures for the bus, Prometheus and the node's files, and into
// access logs. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "agents/ingress/requests/known_pages.h"
#include "agents/ingress/requests/report.h"
#include "agents/ingress/requests/rule_metrics.h"
#include "agents/ingress/routing/rules.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/request_files/files.h"

namespace kubus::ingress {

class RequestCounter {
 public:
  // `files` null: nothing is kept.
  RequestCounter(bus::Ports ports, const ClusterName& cluster, std::string node,
                 std::shared_ptr<requests::Appender> files);
  RequestCounter(const RequestCounter&) = delete;
  ~RequestCounter();

  // Earlier rules and Pods stay known for a while, since their requests may still end.
  void set_targets(Targets targets);
  // Takes whole lines.
  void add(std::string_view lines);
  // Adds a test request to the access log, but to no figures. Returns its Pod, if it has one.
  std::string log_test(const Report& report);

 private:
  template <class T>
  struct Known {
    T value;
    int64_t gone_at = 0;  // Unix seconds; 0: it is present
  };
  // What a route has gathered since the last interval or minute.
  struct Gathered {
    uint64_t revision = 0;
    requests::Figures interval, minute;
    requests::Entries lines;
  };
  // What a Report::target stands for. Valid until the interval ends.
  struct Resolved {
    Gathered* route = nullptr;
    requests::Tally* tally = nullptr;  // null: no rule has matched
    uint64_t rule = 0, edition = 0;
    std::string host, pod, tail;  // the tail of a line in the access log
  };

  void count(const Report& report, int64_t now_ms);
  void count_former_page(const Report& report, int64_t now);
  const Resolved& resolve(std::string_view target);
  Gathered& gathered_of(const requests::RouteName& route, uint64_t revision);
  void log(const Report& report, const Resolved& to, int64_t now_ms);
  void arm();
  void on_interval();
  void publish(requests::Figures figures);
  void keep(const Gathered& route, requests::Series series, requests::Figures* figures);
  void keep_lines(Gathered* route);
  void write(requests::Entries entries);

  bus::Ports ports_;
  bus::Subjects subjects_;
  std::string node_;
  std::shared_ptr<requests::Appender> files_;
  bool logs_access_ = false;
  std::map<uint64_t, Known<Rule>> rules_;
  std::map<std::string, Known<std::string>> pods_;  // as in Targets
  std::map<requests::RouteName, Gathered> gathered_;
  std::map<std::string, Resolved, std::less<>> resolved_;
  KnownPages pages_;
  RuleMetrics metrics_;
  int64_t interval_ = 0;      // its start
  int64_t last_line_us_ = 0;  // its time
  std::string last_second_;   // as text, up to the fraction
  size_t unwritten_bytes_ = 0;
  std::string trouble_;  // the last failure; logged once
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::ingress
