// Decides who may use the port of `kubus ui`, which all users and all sites in a browser can reach.
// A code from the terminal gets a page this process's secret, once. The API needs the secret.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "services/common/dashboard/page.h"

namespace kubus::cli {

class UiGuard {
 public:
  // `api` gets the requests outside /ui that carry the secret.
  UiGuard(dashboard::PageSession session, http::HttpServer::Handler api);

  // Returns a code that works once. Only the newest 100 are kept.
  std::string new_code();
  void handle(std::shared_ptr<http::Exchange> exchange);

 private:
  void redeem_code(http::Exchange& exchange);

  dashboard::PageSession session_;
  http::HttpServer::Handler api_;
  std::string secret_;
  std::deque<std::string> codes_;
};

// Answers with a Kubernetes Status.
void answer_ui_error(http::Exchange& exchange, const Error& error);

// The headers that keep a browser from storing an answer of the API or running it as a page.
http::Headers ui_data_headers();

}  // namespace kubus::cli
