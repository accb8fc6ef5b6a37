// Controllers with a complete store in the simulator.
#pragma once

#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "services/controllers/testing/process.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::controllers::testing {

using Names = std::set<std::string>;

class World {
 public:
  // `names`: the controllers to run.
  explicit World(uint64_t seed = 1,
                 std::vector<std::string_view> names = {"endpointslice", "namespaces", "gc"},
                 store::StoreOptions options = with_authority())
      : api(seed, std::move(options)), names_(std::move(names)) {
    start();
  }

  bus::sim::Host& host() { return api.host("controllers"); }
  void start() {
    process = std::make_unique<Process>(host().ports(), api.client_options("controllers"), names_);
  }
  // Kills the process without a shutdown.
  void crash() {
    host().set_connected(false);
    process.reset();
    host().set_connected(true);
  }
  void run(bus::Duration d = std::chrono::seconds(5)) { api.world.run_for(d); }
  // Drops messages on their way to the process, and then a third of all for a while.
  void lose(bus::Duration d = std::chrono::milliseconds(700)) {
    host().overrun();
    api.world.faults().drop = 300;
    run(d);
    api.world.faults().drop = 0;
  }
  uint64_t revision() { return api.store().state().committed().revision().value(); }

  // Kills the process after its first write, after its second and so on, until it makes no more;
  // `check` must hold at the end of each round. `prepare` creates the initial state.
  static void crash_after_each_write(const std::function<void(World&)>& prepare,
                                     const std::function<void(World&)>& check) {
    for (uint64_t k = 1;; ++k) {
      ASSERT_LT(k, 200u) << "the controllers never settle";
      World w;
      w.run();
      w.crash();
      prepare(w);
      uint64_t begin = w.revision();
      w.start();
      bool died = w.api.world.run_until([&] { return w.revision() >= begin + k; },
                                        std::chrono::seconds(10));
      if (died) {
        w.crash();
        w.start();
      }
      w.run(std::chrono::seconds(20));
      check(w);
      if (::testing::Test::HasFailure()) FAIL() << "killed after write " << k;
      if (!died) return;
    }
  }

  // ---- state ----

  Names names(std::string_view resource, std::string_view ns) {
    Names out;
    std::string token;
    do {
      auto request = store::testing::StoreWorld::request(wire::Verb::List, resource, ns, "");
      request.operations[0]->continue_token = token;
      auto page = api.call(std::move(request));
      for (const auto& item : page.items) {
        std::string name(item.at("metadata").at("name").as_string());
        if (name != "kube-root-ca.crt" && name != "default") out.insert(name);
      }
      token = page.outcome.continue_token;
    } while (!token.empty());
    return out;
  }
  bool there(std::string_view resource, std::string_view ns, std::string_view name) {
    return bool(api.get(resource, ns, name));
  }
  std::string uid(std::string_view resource, std::string_view ns, std::string_view name) {
    return api.get(resource, ns, name).text("metadata.uid");
  }

  // Creates a ConfigMap with these owner references (JSON).
  void map(const std::string& name, const std::string& owners = "", const std::string& more = "") {
    auto made = api.create("configmaps", "default",
                           R"({"metadata":{"name":")" + name + R"(","ownerReferences":[)" + owners +
                               "]" + more + "}}");
    ASSERT_TRUE(made) << made.message();
  }
  std::string owner(const std::string& name, bool blocks = true) {
    return owner_of("v1", "ConfigMap", name, uid("configmaps", "default", name), blocks);
  }
  static std::string owner_of(const std::string& api_version, const std::string& kind,
                              const std::string& name, const std::string& uid, bool blocks = true) {
    return boost::json::serialize(boost::json::object{{"apiVersion", api_version},
                                                      {"kind", kind},
                                                      {"name", name},
                                                      {"uid", uid},
                                                      {"blockOwnerDeletion", blocks}});
  }
  store::testing::Got remove(const std::string& resource, const std::string& ns,
                             const std::string& name, wire::Propagation how) {
    auto request = store::testing::StoreWorld::request(wire::Verb::Delete, resource, ns, name);
    request.operations[0]->propagation = how;
    return api.call(std::move(request));
  }

  store::testing::StoreWorld api;
  std::unique_ptr<Process> process;

 private:
  static store::StoreOptions with_authority() {
    store::StoreOptions out;
    out.cluster_ca = "the authority";
    return out;
  }

  std::vector<std::string_view> names_;
};

}  // namespace kubus::controllers::testing
