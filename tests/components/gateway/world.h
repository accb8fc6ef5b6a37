// A gateway on a whole store in the simulator: HTTP requests in, answers out.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <memory>
#include <string>

#include "services/store/testing/store_fixture.h"
#include "tests/sim/cluster/exchange.h"
#include "tests/sim/cluster/gateway_program.h"

namespace kubus::gateway::testing {

namespace json = boost::json;

class World {
 public:
  explicit World(uint64_t seed = 1, store::StoreOptions options = {})
      : api(seed, std::move(options)) {
    program = std::make_unique<sim::GatewayProgram>(api.host("gateway").ports(),
                                                    api.client_options("gateway"));
  }

  // Sends a request and returns its running answer.
  std::shared_ptr<sim::Call> begin(const std::string& method, const std::string& target,
                                   const std::string& body = "",
                                   const std::string& type = "application/json") {
    auto handle = [this](std::shared_ptr<Exchange> e) { program->gateway().handle(std::move(e)); };
    return sim::send(handle, method, target, body, type);
  }

  struct Answer {
    int status = 0;
    json::value body;
    size_t items() const { return body.at("items").as_array().size(); }
    std::string token() const {
      const json::value* token = body.at("metadata").as_object().if_contains("continue");
      return token == nullptr ? "" : std::string(token->as_string());
    }
  };
  // Sends a request and waits for its complete answer.
  Answer call(const std::string& method, const std::string& target, const std::string& body = "",
              const std::string& type = "application/json") {
    auto running = begin(method, target, body, type);
    EXPECT_TRUE(api.world.run_until([&] { return running->over; })) << method << " " << target;
    boost::system::error_code malformed;
    json::value value = json::parse(running->body, malformed);
    EXPECT_FALSE(malformed) << running->body;
    return {running->status, std::move(value)};
  }

  void create_maps(int count, size_t bytes) {
    constexpr size_t kMaxAtOnce = 64, kMaxRequestBytes = 2 << 20;
    int at_once = static_cast<int>(std::clamp(kMaxRequestBytes / bytes, size_t{1}, kMaxAtOnce));
    for (int first = 0; first < count; first += at_once) {
      wire::RequestT request;
      for (int i = first; i < std::min(count, first + at_once); ++i) {
        std::string name = "m" + std::to_string(100'000 + i);
        auto one =
            store::testing::StoreWorld::request(wire::Verb::Create, "configmaps", "default", name);
        one.operations[0]->object = store::testing::StoreWorld::encode(
            "configmaps",
            {{"metadata", {{"name", name}}}, {"data", {{"k", std::string(bytes, 'x')}}}});
        one.operations[0]->return_object = false;
        request.operations.push_back(std::move(one.operations[0]));
      }
      ASSERT_TRUE(api.call(std::move(request)));
    }
  }

  store::testing::StoreWorld api;
  std::unique_ptr<sim::GatewayProgram> program;
};

}  // namespace kubus::gateway::testing
