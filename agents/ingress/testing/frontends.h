// A real haproxy with sites that repeat their requests, and curl as their visitor.
#pragma once

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/haproxy/waiting.h"
#include "agents/ingress/testing/haproxy.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/programs.h"

namespace kubus::ingress::testing {

struct FrontendTest : HaproxyTest {
  // Adds a route with a backend of its own.
  Handling& site(const std::string& host, const std::string& path = "/", uint16_t port = 0) {
    const std::string backend = "site" + std::to_string(model.routes.size());
    model.routes.push_back({host, PathMatch::kPrefix, path, backend, false, port});
    model.backends[backend] = {{"127.0.0.1", repeater.port}};
    return model.handling[backend];
  }

  // Applies the model, and blocks until the former worker can't accept a connection any more.
  void reload() {
    constexpr std::string_view kLabel = "\nPid: ";
    const auto info = ask(directory, kAdminSocket, "show info");
    ASSERT_TRUE(info);
    const int worker = leading_integer<int>(info->substr(info->find(kLabel) + kLabel.size()));
    apply();
    EXPECT_TRUE(wait_until(std::chrono::seconds(10), [&] { return !is_alive(worker); }));
  }

  // Returns the body and the status. `options` are separated by spaces.
  static std::string curl(const std::string& url, const std::string& address, uint16_t port,
                          const std::string& options = "") {
    const std::string command =
        "curl -sk --noproxy * -m 10 -w %{http_code} --connect-to ::" + address + ":" +
        std::to_string(port) + " " + url + " " + options;
    auto ended = run_program(split(command, ' '));
    return ended ? ended->output : ended.error().message;
  }

  const Server repeater{"site", true};
};

}  // namespace kubus::ingress::testing
