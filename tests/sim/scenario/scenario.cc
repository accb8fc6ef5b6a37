#include "tests/sim/scenario/scenario.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <sstream>
#include <tuple>

#include "schemas/lib/base/duration.h"
#include "services/history/records/retention.h"

namespace kubus::sim {
namespace {

using std::chrono::milliseconds;

// The first words of lines, with the options they accept and the types of their values.
struct Word {
  enum class Place { kSetup, kWorkload, kFault, kExpect };
  Place place;
  std::set<std::string, std::less<>> durations, numbers;
};

const std::map<std::string, Word, std::less<>>& words() {
  using P = Word::Place;
  static const std::map<std::string, Word, std::less<>> all = {
      {"deployment", {P::kSetup, {}, {"replicas", "cpu", "unavailable", "surge"}}},
      {"statefulset", {P::kSetup, {}, {"replicas", "cpu"}}},
      {"daemonset", {P::kSetup, {}, {"cpu"}}},
      {"service", {P::kSetup, {}, {}}},
      {"replace-early", {P::kSetup, {}, {}}},
      {"cronjob", {P::kSetup, {"deadline"}, {}}},
      {"databases", {P::kSetup, {"every"}, {}}},
      {"standbys", {P::kSetup, {"every"}, {}}},
      {"leases", {P::kSetup, {"every"}, {}}},
      {"episode", {P::kSetup, {"every"}, {"one-in"}}},
      {"outages", {P::kWorkload, {"every"}, {}}},
      {"switches", {P::kWorkload, {"every"}, {}}},
      {"moves", {P::kWorkload, {"every"}, {}}},
      {"jobs", {P::kWorkload, {"every"}, {"completions", "parallelism"}}},
      {"label", {P::kWorkload, {"every"}, {}}},
      {"roll", {P::kWorkload, {"every"}, {"bad"}}},
      {"scale", {P::kWorkload, {"every"}, {"from", "to"}}},
      {"registers", {P::kWorkload, {"every"}, {"n", "clients"}}},
      {"race", {P::kWorkload, {"every"}, {"clients"}}},
      {"namespaces", {P::kWorkload, {"every", "life"}, {"replicas"}}},
      {"backup", {P::kWorkload, {"every"}, {"one-in"}}},
      {"past", {P::kWorkload, {"every"}, {"clients"}}},
      {"people", {P::kWorkload, {"every", "patience"}, {"clients"}}},
      {"secrets", {P::kWorkload, {"every"}, {"clients"}}},
      {"sources", {P::kWorkload, {"every"}, {}}},
      {"machines", {P::kWorkload, {"every"}, {}}},
      {"rekey", {P::kWorkload, {"every"}, {}}},
      {"pods", {P::kWorkload, {"every", "life"}, {"most"}}},
      {"webhook", {P::kWorkload, {"every"}, {}}},
      {"policy", {P::kWorkload, {"every"}, {}}},
      {"definition", {P::kWorkload, {"every"}, {}}},
      {"subscriber", {P::kWorkload, {"every"}, {}}},
      {"undo", {P::kWorkload, {"every"}, {}}},
      {"guarded", {P::kWorkload, {"every"}, {}}},
      {"timestamps", {P::kWorkload, {"every"}, {}}},
      {"fill", {P::kWorkload, {"every"}, {"kib"}}},
      {"kill", {P::kFault, {"every", "for"}, {}}},
      {"pause", {P::kFault, {"every", "for"}, {}}},
      {"cut", {P::kFault, {"every", "for"}, {}}},
      {"disconnect", {P::kFault, {"every", "for"}, {}}},
      {"overrun", {P::kFault, {"every"}, {}}},
      {"power-off", {P::kFault, {"every", "for"}, {}}},
      {"unplug", {P::kFault, {"every", "for"}, {}}},
      {"firewall", {P::kFault, {"every", "for"}, {}}},
      {"isolate", {P::kFault, {"every", "for"}, {}}},
      {"restart-bus", {P::kFault, {"every", "for"}, {}}},
      {"containers", {P::kFault, {"every"}, {}}},
      {"runtime", {P::kFault, {"every", "for"}, {}}},
      {"disk-full", {P::kFault, {"every", "for"}, {}}},
      {"slow-disk", {P::kFault, {"every", "for", "by"}, {}}},
      {"partition", {P::kFault, {"every", "for"}, {}}},
      {"power-cut", {P::kFault, {"every"}, {}}},
      {"restart", {P::kFault, {"every"}, {}}},
      {"replace", {P::kFault, {"every", "for"}, {}}},
      {"target", {P::kFault, {"every", "for"}, {}}},
      {"clock", {P::kFault, {"every", "for", "by"}, {}}},
      {"lose", {P::kFault, {}, {"permille"}}},
      {"double", {P::kFault, {}, {"permille"}}},
      {"slow", {P::kFault, {"for"}, {"permille"}}},
      {"endpoints", {P::kExpect, {"within"}, {}}},
      {"rest", {P::kExpect, {}, {"one-in"}}},
      {"evictions", {P::kExpect, {}, {"most"}}},
  };
  return all;
}

Error at(int line, const std::string& what) {
  return Error(Code::kBadRequest, "line " + std::to_string(line) + ": " + what);
}

Result<int> parse_number(std::string_view text) {
  int out = 0;
  auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), out);
  if (problem != std::errc() || end != text.data() + text.size())
    return Error(Code::kBadRequest, "\"" + std::string(text) + "\" is not a number");
  return out;
}

Result<bus::Duration> duration_in(std::string_view text) {
  if (auto duration = parse_duration(text)) return *duration;
  return Error(Code::kBadRequest,
               "\"" + std::string(text) + "\" is not a duration (5s, 200ms, 1h)");
}

Result<std::pair<bus::Duration, bus::Duration>> parse_range(std::string_view text) {
  size_t dots = text.find("..");
  auto least = duration_in(text.substr(0, dots));
  if (!least) return least.error();
  auto most = dots == std::string_view::npos ? least : duration_in(text.substr(dots + 2));
  if (!most) return most.error();
  if (*most < *least) return Error(Code::kBadRequest, "the range ends before it begins");
  return std::pair(*least, *most);
}

Result<Step> parse_step(const std::string& text, int line) {
  std::istringstream in(text);
  Step step;
  step.line = line;
  in >> step.word;
  for (std::string word; in >> word;) {
    size_t eq = word.find('=');
    if (eq == std::string::npos) {
      step.names.push_back(word);
    } else if (!step.options.emplace(word.substr(0, eq), word.substr(eq + 1)).second) {
      return at(line, word.substr(0, eq) + " is given twice");
    }
  }
  return step;
}

Status check_step(const Step& step, const Word& word) {
  for (const auto& [key, value] : step.options) {
    Status sound;
    if (word.durations.count(key)) {
      if (auto r = parse_range(value); !r) sound = r.error();
    } else if (word.numbers.count(key)) {
      if (auto n = parse_number(value); !n) sound = n.error();
    } else {
      return at(step.line, step.word + " has no option " + key);
    }
    if (!sound) return at(step.line, key + ": " + sound.error().message);
  }
  return {};
}

// "keep-kind=pods=20s,leases.coordination.k8s.io=40s"
Status read_kinds(std::string_view value, ClusterSpec* out) {
  while (!value.empty()) {
    std::string_view one = value.substr(0, value.find(','));
    auto kept = archive::parse_kind_kept(one, schema::builtin_registry());
    if (!kept) return kept.error();
    if (kept->kind == nullptr) return Error(Code::kBadRequest, "keep-kind takes built-in kinds");
    out->keep_kinds[kept->kind->number] = kept->time;
    value.remove_prefix(std::min(one.size() + 1, value.size()));
  }
  return {};
}

Status read_number(std::string_view value, int* out) {
  auto number = parse_number(value);
  if (!number) return number.error();
  *out = *number;
  return {};
}

// "store-cost=100us", "keep-time=1s..30s"
Status read_times(std::string_view value, bus::Duration* least, bus::Duration* most) {
  auto range = parse_range(value);
  if (!range) return range.error();
  std::tie(*least, *most) = *range;
  return {};
}

// "keep=300", "keep=200..2000"
Status read_revisions(std::string_view value, ClusterSpec* out) {
  size_t dots = value.find("..");
  auto least = parse_number(value.substr(0, dots));
  auto most = dots == value.npos ? least : parse_number(value.substr(dots + 2));
  if (!least || !most) return (least ? most : least).error();
  if (*most < *least) return Error(Code::kBadRequest, "the range ends before it begins");
  out->keep_revisions = static_cast<uint64_t>(*least);
  out->keep_revisions_most = static_cast<uint64_t>(*most);
  return {};
}

Status read_cluster(const Step& step, ClusterSpec* out) {
  const std::map<std::string, int*, std::less<>> known = {{"nodes", &out->nodes},
                                                          {"schedulers", &out->schedulers},
                                                          {"controllers", &out->controllers},
                                                          {"gateways", &out->gateways},
                                                          {"cpus", &out->cpus},
                                                          {"event-nodes", &out->event_nodes},
                                                          {"members", &out->members},
                                                          {"shared-percent", &out->shared_percent},
                                                          {"disk-mib", &out->disk_mib},
                                                          {"keep-days", &out->keep_days},
                                                          {"keep-kib", &out->keep_kib}};
  for (const auto& [key, value] : step.options) {
    Status read;
    if (auto found = known.find(key); found != known.end()) {
      read = read_number(value, found->second);
    } else if (key == "keep") {
      read = read_revisions(value, out);
    } else if (key == "keep-kind") {
      read = read_kinds(value, out);
    } else if (key == "keep-time") {
      read = read_times(value, &out->keep_time, &out->keep_time_most);
    } else if (key == "store-cost") {
      read = read_times(value, &out->store_cost, &out->store_cost_most);
    } else {
      return at(step.line, "cluster has no option " + key);
    }
    if (!read) return at(step.line, key + ": " + read.error().message);
  }
  return {};
}

// "route changes resource=pods namespace=default to=batches"
Status read_route(const Step& step, ClusterSpec* out) {
  using To = RouteSpec::To;
  static const std::map<std::string, To, std::less<>> targets = {
      {"each", To::kEach},
      {"batches", To::kBatches},
      {"subjects", To::kSubjects},
      {"file", To::kFile},
      {"subscription", To::kSubscription}};
  for (const auto& [key, value] : step.options) {
    if (key != "group" && key != "resource" && key != "namespace" && key != "to")
      return at(step.line, "route has no option " + key);
  }
  RouteSpec route{.name = step.name(), .ns = step.text("namespace")};
  if (route.name.empty()) return at(step.line, "the route has no name");
  route.kind = schema::builtin_registry().by_resource(step.text("group"), step.text("resource"));
  if (route.kind == nullptr)
    return at(step.line, "there is no resource \"" + step.text("resource") + "\"");
  auto target = targets.find(step.text("to", "each"));
  if (target == targets.end())
    return at(step.line, "to: each, batches, subjects, file or subscription");
  route.to = target->second;
  out->routes.push_back(std::move(route));
  return {};
}

Status take(Step step, Scenario* out) {
  if (step.word == "cluster") return read_cluster(step, &out->cluster);
  if (step.word == "route") return read_route(step, &out->cluster);
  if (step.word == "safety" || step.word == "converge") {
    auto d = duration_in(step.name());
    if (!d) return at(step.line, d.error().message);
    (step.word == "safety" ? out->safety : out->converge) = *d;
    return {};
  }
  auto found = words().find(step.word);
  if (found == words().end()) return at(step.line, "\"" + step.word + "\" is not a known word");
  if (Status s = check_step(step, found->second); !s) return s;
  if (step.word == "machines" && out->cluster.members < 2)
    return at(step.line, "machines needs a cluster with several members");
  out->cluster.leases |= step.word == "leases";
  out->cluster.pools |= step.word == "standbys" || out->cluster.leases;
  out->cluster.volumes |= step.word == "databases" || out->cluster.pools;
  if (step.word == "switches" && (!out->cluster.pools || out->cluster.nodes < 2))
    return at(step.line, "switches needs standbys and several nodes");
  if ((step.word == "episode" || step.word == "outages") &&
      (!out->cluster.leases || out->cluster.nodes < 2 || out->cluster.members < 3))
    return at(step.line, step.word + " needs leases, several nodes and three members");
  if (step.word == "moves" && (!out->cluster.volumes || out->cluster.nodes < 2))
    return at(step.line, "moves needs databases and several nodes");
  auto is_subscribed = [&](const RouteSpec& r) {
    return r.name == step.name() && r.to == RouteSpec::To::kSubscription;
  };
  if (step.word == "subscriber" && std::ranges::none_of(out->cluster.routes, is_subscribed))
    return at(step.line, "subscriber needs the name of a route with to=subscription");
  auto& list = found->second.place == Word::Place::kSetup      ? out->setup
               : found->second.place == Word::Place::kWorkload ? out->workload
               : found->second.place == Word::Place::kFault    ? out->faults
                                                               : out->expectations;
  list.push_back(std::move(step));
  return {};
}

}  // namespace

std::string Step::text(std::string_view key, std::string_view otherwise) const {
  auto found = options.find(key);
  return std::string(found == options.end() ? otherwise : found->second);
}

int Step::number(std::string_view key, int otherwise) const {
  auto found = options.find(key);
  return found == options.end() ? otherwise : *parse_number(found->second);
}

bus::Duration Step::duration(std::string_view key, bus::Duration otherwise) const {
  auto found = options.find(key);
  return found == options.end() ? otherwise : parse_range(found->second)->first;
}

std::pair<bus::Duration, bus::Duration> Step::range(std::string_view key,
                                                    std::string_view otherwise) const {
  return *parse_range(text(key, otherwise));
}

Result<Scenario> parse_scenario(std::string_view name, std::string_view text) {
  Scenario out;
  out.name = name;
  std::istringstream in{std::string(text)};
  int number = 0;
  for (std::string line; std::getline(in, line);) {
    ++number;
    size_t hash = line.find('#');
    if (hash != std::string::npos) {
      if (out.about.empty()) out.about = line.substr(std::min(hash + 2, line.size()));
      line.resize(hash);
    }
    if (line.find_first_not_of(" \t") == std::string::npos) continue;
    auto step = parse_step(line, number);
    if (!step) return step.error();
    if (Status s = take(*std::move(step), &out); !s) return s.error();
  }
  if (out.safety.count() <= 0) return Error(Code::kBadRequest, "\"safety DURATION\" is missing");
  if (out.converge.count() <= 0)
    return Error(Code::kBadRequest, "\"converge DURATION\" is missing");
  return out;
}

}  // namespace kubus::sim
