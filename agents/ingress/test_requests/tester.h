// Executes the orders of test requests. Loop thread only.
#pragma once

#include <list>
#include <string>

#include "agents/ingress/requests/counter.h"
#include "agents/ingress/test_requests/allowance.h"
#include "agents/ingress/test_requests/connections.h"
#include "agents/ingress/test_requests/ways.h"
#include "services/common/kinds/test_requests/exchange.h"

namespace kubus::ingress {

class Tester {
 public:
  // `directory` has haproxy's sockets. An order waits a moment while `served` returns nullopt. A
  // request that haproxy refuses during a change of its configuration is repeated for that long.
  Tester(bus::Ports ports, boost::asio::io_context& loop, std::string directory,
         std::function<std::optional<Served>()> served, RequestCounter& counter)
      : ports_(ports),
        loop_(loop),
        directory_(std::move(directory)),
        served_(std::move(served)),
        counter_(counter) {}
  Tester(const Tester&) = delete;

  void execute(test_requests::Order order, test_requests::Respond respond);

 private:
  struct Execution {
    test_requests::Order order;
    test_requests::Respond respond;
    bus::Instant arrived;
    std::vector<test_requests::Reply> replies = {};
    size_t open = 0;           // requests that are under way
    bool has_refusal = false;  // by haproxy, among the last requests
    std::unique_ptr<bus::Timer> timer = {};
  };
  using Job = std::list<Execution>::iterator;
  using Entries = std::vector<size_t>;  // the positions of one target in the order

  bool postpone(Job job, bus::Duration time);
  void start(Job job);
  void connect(Job job, const Served& served, const Entries& entries);
  void request(Job job, const Served& served, const Entries& entries);
  bool admit(const test_requests::Order& order);
  void on_response(Job job, size_t entry, const std::string& origin,
                   test_requests::Reply::Certificate certificate, TestResponse response);
  void on_reply(Job job, size_t entry, test_requests::Reply reply);
  void respond_if_done(Job job);

  bus::Ports ports_;
  boost::asio::io_context& loop_;
  std::string directory_;
  std::function<std::optional<Served>()> served_;
  RequestCounter& counter_;
  Allowance for_guards_, for_commands_;  // so that no reader can use up a Guard's requests
  std::list<Execution> jobs_;
  Lifetime lifetime_;
};

}  // namespace kubus::ingress
