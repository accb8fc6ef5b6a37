// Decides who may use the port of `kubus ui`, which all users and all sites in a browser can reach.
// A page exchanges a code from the terminal for this process's secret. The API needs the secret.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "bus/ports/clock.h"
#include "services/dashboard/serve/page.h"

namespace kubus::cli {

class UiGuard {
 public:
  // `api` gets the requests outside /ui that carry the secret.
  UiGuard(const bus::Clock& clock, dashboard::PageSession session, http::HttpServer::Handler api);

  // Returns a code that works once, within 10 minutes. Only the newest 100 are kept.
  std::string new_code();
  void handle(std::shared_ptr<http::Exchange> exchange);

 private:
  struct LinkCode {
    std::string text;
    int64_t made_seconds;  // by the wall clock, which also counts a laptop's sleep
  };

  void redeem_code(http::Exchange& exchange);

  const bus::Clock& clock_;
  dashboard::PageSession session_;
  http::HttpServer::Handler api_;
  std::string secret_;
  std::deque<LinkCode> codes_;
};

// Answers with a Kubernetes Status.
void answer_ui_error(http::Exchange& exchange, const Error& error);

// The headers that keep a browser from storing an answer of the API or running it as a page.
http::Headers ui_data_headers();

}  // namespace kubus::cli
