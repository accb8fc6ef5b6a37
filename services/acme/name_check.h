// Fetches a challenge under each name and at each of its addresses, as the CA will. Follows one
// redirect, to the same URL with HTTPS at the same address, and verifies no certificate. Uses no
// proxy, and reports nothing of an answer but its status. Loop thread only.
#pragma once

#include <list>
#include <map>

#include "services/acme/orders.h"
#include "services/common/net/http/download.h"

namespace kubus::acme {

// Returns kForbidden for an address to which no check may connect. Pure.
Status check_destination(const std::string& address);

// Returns whether the answer redirects to the check's own path on port 443 of `host`. Pure.
bool redirects_to_https(const std::string& host, const http::ClientAnswer& answer);

struct Answer {
  Result<http::ClientAnswer> response;
  bool tls = false;  // it comes from port 443, after a redirect
};
using Answers = std::map<std::string, Answer>;  // by address
// A wrong answer fails. A silent address passes beside one that answers, because this machine may
// lack a route that the CA has. `nodes`: the addresses that serve Ingresses. Pure.
Failure judge_answers(const std::string& host, const Answers& answers,
                      const std::string& thumbprint, const Hosts& nodes);

class NameCheck {
 public:
  NameCheck(boost::asio::io_context& loop, std::unique_ptr<http::Downloader> client);
  ~NameCheck();
  // Calls `done` once, after it has returned, with the first failure or none. Needs a host.
  void start(const Hosts& hosts, const std::string& thumbprint, const Hosts& nodes,
             std::function<void(Failure)> done);

 private:
  struct Run;
  void look_up(Run* run);
  void fetch(Run* run, const std::string& address, bool tls);
  void conclude(Run* run);

  boost::asio::io_context& loop_;
  std::list<Run> runs_;
  std::unique_ptr<http::Downloader> client_;
};

}  // namespace kubus::acme
