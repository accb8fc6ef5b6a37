// Many watches with random selectors on random changes, compared with a matcher that checks every
// change for every watch.
#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <map>
#include <random>
#include <sstream>

#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

using std::chrono::seconds;

// A Pod's labels and selectable fields. Empty: the Pod doesn't exist.
using Facts = std::map<std::string, std::string>;

struct Change {
  uint64_t revision;
  Facts before, after;
};

struct Condition {
  std::string parameter, text;
  std::function<bool(const Facts&)> holds;
};

Condition condition(const std::string& text, const std::string& key, bool wanted,
                    const std::vector<std::string>& values = {}) {
  return {key.find('.') == key.npos ? "labelSelector" : "fieldSelector", text,
          [=](const Facts& facts) {
            auto found = facts.find(key);
            return wanted == (found != facts.end() &&
                              (values.empty() || std::ranges::count(values, found->second) > 0));
          }};
}

const std::vector<Condition> kConditions = {
    condition("a%3D1", "a", true, {"1"}),
    condition("a%3D2", "a", true, {"2"}),
    condition("a%3D", "a", true, {""}),
    condition("a!%3D1", "a", false, {"1"}),
    condition("b+in+(1,2)", "b", true, {"1", "2"}),
    condition("b+notin+(2,3)", "b", false, {"2", "3"}),
    condition("b>1", "b", true, {"2", "3"}),
    condition("a", "a", true),
    condition("!b", "b", false),
    condition("metadata.name%3Dp1", "metadata.name", true, {"p1"}),
    condition("metadata.name!%3Dp2", "metadata.name", false, {"p2"}),
    condition("metadata.namespace%3Ddefault", "metadata.namespace", true, {"default"}),
    condition("spec.nodeName%3Dm1", "spec.nodeName", true, {"m1"}),
    condition("spec.nodeName%3D", "spec.nodeName", true, {""}),
    condition("spec.nodeName!%3D", "spec.nodeName", false, {""}),
    condition("status.phase%3DPending", "status.phase", true, {"Pending"}),
    condition("status.phase%3DRunning", "status.phase", true, {"Running"}),
};

struct Client {
  bool selects(const Facts& facts) const {
    return !facts.empty() && (ns.empty() || facts.at("metadata.namespace") == ns) &&
           std::ranges::all_of(conditions, [&](const Condition* c) { return c->holds(facts); });
  }

  std::string ns, target;
  std::vector<const Condition*> conditions;
  uint64_t after = 0;
  std::shared_ptr<sim::Call> call;
};

class Fanout : public ::testing::TestWithParam<uint64_t> {
 protected:
  size_t below(size_t bound) { return random() % bound; }
  std::string any_namespace() { return below(2) == 0 ? "default" : "kube-system"; }

  // Starts at a random point of the past. A third of the watches select everything.
  void add_client() {
    Client c;
    std::map<std::string, std::string> query;
    if (below(3) > 0) {
      if (below(2) == 0) c.ns = any_namespace();
      for (size_t n = below(4); n > 0; --n) {
        const Condition& one = *c.conditions.emplace_back(&kConditions[below(kConditions.size())]);
        query[one.parameter] += (query[one.parameter].empty() ? "" : ",") + one.text;
      }
    }
    c.after = changes[below(changes.size())].revision;
    c.target = fmt::format("/api/v1{}/pods?watch=1&allowWatchBookmarks=true&resourceVersion={}",
                           c.ns.empty() ? "" : "/namespaces/" + c.ns, c.after);
    for (const auto& [name, text] : query) c.target += fmt::format("&{}={}", name, text);
    c.call = w.begin("GET", c.target);
    clients.push_back(std::move(c));
  }

  void change_a_pod() {
    std::string ns = any_namespace(), name = fmt::format("p{}", below(4));
    std::string path = fmt::format("/api/v1/namespaces/{}/pods", ns);
    Facts& facts = pods[{ns, name}];
    Facts before = facts;
    size_t action = below(8);
    World::Answer answer;
    auto patch = [&](const char* subresource, const json::object& body) {
      return w.call("PATCH", fmt::format("{}/{}{}", path, name, subresource), json::serialize(body),
                    "application/merge-patch+json");
    };
    if (facts.empty()) {
      facts = {{"metadata.namespace", ns},
               {"metadata.name", name},
               {"spec.nodeName", ""},
               {"status.phase", "Pending"},
               {"a", "1"}};
      answer = w.call("POST", path, R"({"metadata":{"name":")" + name + R"(","labels":{"a":"1"}},
                                        "spec":{"containers":[{"name":"c","image":"x"}]}})");
    } else if (action == 0) {
      facts.clear();
      answer = w.call("DELETE", fmt::format("{}/{}?gracePeriodSeconds=0", path, name));
    } else if (action == 1 && facts["spec.nodeName"].empty()) {
      facts["spec.nodeName"] = fmt::format("m{}", below(2));
      json::object binding{{"metadata", {{"name", name}}},
                           {"target", {{"name", facts["spec.nodeName"]}}}};
      answer = w.call("POST", fmt::format("{}/{}/binding", path, name), json::serialize(binding));
    } else if (action == 2 && facts["status.phase"] == "Pending") {
      facts["status.phase"] = "Running";
      answer = patch("/status", {{"status", {{"phase", "Running"}}}});
    } else {
      json::object annotations{{"serial", std::to_string(changes.size())}};
      answer = patch(
          "", {{"metadata", {{"labels", change_labels(&facts)}, {"annotations", annotations}}}});
    }
    ASSERT_LT(answer.status, 300) << answer.body;
    changes.push_back({w.api.list("pods", "").revision(), before, facts});
  }

  json::object change_labels(Facts* facts) {
    json::object patch;
    for (const char* key : {"a", "b"}) {
      size_t value = below(8);
      if (value < 4) patch[key] = (*facts)[key] = value == 0 ? "" : std::to_string(value);
      if (value == 4 && facts->erase(key) > 0) patch[key] = nullptr;
    }
    return patch;
  }

  // "ADDED 17", …
  std::vector<std::string> expected(const Client& c) const {
    std::vector<std::string> events;
    for (const Change& change : changes) {
      bool was = c.selects(change.before), is = c.selects(change.after);
      if (change.revision <= c.after || (!was && !is)) continue;
      events.push_back(fmt::format("{} {}",
                                   !was ? "ADDED"
                                   : is ? "MODIFIED"
                                        : "DELETED",
                                   change.revision));
    }
    return events;
  }

  // Also checks that no bookmark is ahead of an event, and that the last one is current.
  std::vector<std::string> received(const Client& c) const {
    std::vector<std::string> events;
    uint64_t bookmark = 0;
    std::istringstream lines(c.call->body);
    for (std::string line; std::getline(lines, line);) {
      json::value event = json::parse(line);
      std::string type(event.at("type").as_string());
      uint64_t revision = std::stoull(
          std::string(event.at_pointer("/object/metadata/resourceVersion").as_string()));
      if (type == "BOOKMARK") {
        bookmark = revision;
        continue;
      }
      EXPECT_GT(revision, bookmark) << c.target;
      events.push_back(fmt::format("{} {}", type, revision));
    }
    EXPECT_EQ(bookmark, changes.back().revision) << c.target;
    return events;
  }

  World w{GetParam()};
  std::mt19937_64 random{GetParam()};
  std::map<std::pair<std::string, std::string>, Facts> pods;
  std::vector<Change> changes;
  std::vector<Client> clients;
};

TEST_P(Fanout, EveryWatchGetsExactlyItsEvents) {
  for (int i = 0; i < 10; ++i) ASSERT_NO_FATAL_FAILURE(change_a_pod());
  for (int i = 0; i < 150; ++i) {
    for (size_t n = below(6); n > 0; --n) add_client();
    if (!clients.empty() && below(2) == 0)
      clients.erase(clients.begin() + static_cast<ptrdiff_t>(below(clients.size())));
    ASSERT_NO_FATAL_FAILURE(change_a_pod());
    if (below(30) == 0) w.api.world.run_for(seconds(20));
  }
  w.api.world.run_for(seconds(61));
  for (const Client& c : clients) ASSERT_EQ(received(c), expected(c)) << c.target;
}

INSTANTIATE_TEST_SUITE_P(Seeds, Fanout, ::testing::Range<uint64_t>(1, 5));

}  // namespace
}  // namespace kubus::gateway::testing
