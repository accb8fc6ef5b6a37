#include "services/history/kept/gauges.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/requests/access_log.h"

namespace kubus::kept {
namespace {

struct TrafficQuestion {
  const char* subresource = kRequests;
  std::string ns;
  Query query;
  int64_t since = 0;
};

// Passes on the answer of each node. The result has no figures.
Result<Measured> ask_all_nodes(inquiry::Source& source, const Fetch& fetch,
                               const TrafficQuestion& question,
                               const std::function<void(const std::string&)>& take) {
  ObjectKey place{&schema::builtin_kind("", "pods"), question.ns, ""};
  auto nodes = serving_nodes(source, place, question.subresource);
  if (!nodes) return nodes.error();
  NodeQuestions questions{place, question.subresource, {}};
  for (const std::string& node : *nodes) {
    questions.options[node].command = question.query.words();
    questions.options[node].since = question.since * 1'000'000'000;
  }
  auto missing =
      ask_nodes(source, fetch, questions, [&](const std::string&, const std::string& text) {
        take(text);
        return true;
      });
  if (!missing) return missing.error();
  if (!nodes->empty() && missing->size() == nodes->size())
    return Error(Code::kUnavailable, missing->front());
  return Measured{{}, *std::move(missing), nodes->empty()};
}

// A node with many rows answers in longer steps. These absorb the other nodes' steps within them.
std::vector<calls::Figures> sum_of_nodes(std::vector<calls::Figures> parts) {
  std::ranges::sort(parts, {}, [](const calls::Figures& part) {
    return std::tuple(part.start, -part.seconds, std::string_view(part.ns));
  });
  std::vector<calls::Figures> out;
  std::map<std::string, size_t> latest;  // by namespace: an index of `out`
  for (calls::Figures& part : parts) {
    calls::Figures* sum = latest.contains(part.ns) ? &out[latest[part.ns]] : nullptr;
    if (sum != nullptr && part.start + part.seconds <= sum->start + sum->seconds) {
      for (const auto& [place, tally] : part.rows) sum->rows[place] += tally;
      continue;
    }
    latest[part.ns] = out.size();
    out.push_back(std::move(part));
  }
  return out;
}

// A line has the time, client, method, path, status, size, latency, Pod and rule.
void count_test_request(const std::string& line, int64_t us,
                        std::map<int64_t, requests::Figures>* steps) {
  constexpr size_t kWords = 9;
  constexpr int kTimedOut = 504;
  const std::vector<std::string> words = split(line, ' ');
  if (words.size() < kWords || words[1] != requests::kTestClient) return;
  const auto status = parse_integer<int>(words[4]);
  if (!status) return;
  const int64_t start = us / 1'000'000 / requests::kIntervalSeconds * requests::kIntervalSeconds;
  const requests::Place place{.rule = words[8], .pod = words[7] == "-" ? "" : words[7]};
  // A test request leaves only at its timeout.
  (*steps)[start].rows[place].count(status == requests::kClientLeft ? kTimedOut : *status, 0);
}

}  // namespace

Result<std::set<std::string>> serving_nodes(inquiry::Source& source, const ObjectKey& place,
                                            const char* subresource) {
  auto answer = connect(source, {place.kind, place.ns, ""}, subresource, {});
  if (!answer) return answer.error();
  std::vector<std::string> names = split(string_of(answer->outcome().continue_token()), ',');
  return std::set<std::string>(names.begin(), names.end());
}

Result<Texts> Gauges::fetch(Tickets tickets) {
  for (Result<stream::Ticket>& ticket : tickets) {
    if (ticket && silent_.contains(ticket->endpoint)) ticket = Error(silent_.at(ticket->endpoint));
  }
  auto texts = fetch_(tickets);
  for (size_t i = 0; texts && i < tickets.size(); ++i) {
    const Result<std::string>& text = (*texts)[i];
    if (tickets[i] && !text &&
        (text.error().code == Code::kUnavailable || text.error().code == Code::kTimeout))
      silent_.emplace(tickets[i]->endpoint, text.error());
  }
  return texts;
}

Result<Measured> Gauges::requests(const std::string& ns, const Query& query, int64_t since) {
  std::vector<std::string> question = query.words();
  question.insert(question.end(), {ns, std::to_string(since)});
  if (answers_.contains(question)) return answers_.at(question);
  std::map<std::pair<int64_t, requests::RouteName>, requests::Figures> sums;
  auto add = [&](const requests::Figures& part) {
    auto [sum, is_new] = sums.try_emplace({part.start, part.route}, part);
    if (is_new) return;
    sum->second.seconds = std::max(sum->second.seconds, part.seconds);
    for (const auto& [where, tally] : part.rows) sum->second.rows[where] += tally;
  };
  auto asked =
      ask_all_nodes(source_, std::bind_front(&Gauges::fetch, this), {kRequests, ns, query, since},
                    [&](const std::string& text) { requests::each_record(text, add); });
  if (!asked) return asked.error();
  Measured& out = answers_[question] = *std::move(asked);
  for (auto& [key, sum] : sums) out.figures.push_back(std::move(sum));
  return out;
}

Result<MeasuredCalls> Gauges::calls(const std::string& ns, const Query& query, int64_t since) {
  std::vector<calls::Figures> parts;
  auto add = [&](calls::Figures part) { parts.push_back(std::move(part)); };
  auto asked =
      ask_all_nodes(source_, std::bind_front(&Gauges::fetch, this), {kCalls, ns, query, since},
                    [&](const std::string& text) { calls::each_record(text, add); });
  if (!asked) return asked.error();
  if (asked->unserved) return Error(Code::kUnavailable, "no node measures calls");
  return MeasuredCalls{sum_of_nodes(std::move(parts)), std::move(asked->missing)};
}

std::vector<requests::Figures> Gauges::test_requests(const requests::RouteName& route,
                                                     int64_t since_ns, int64_t until_ns) {
  constexpr int64_t kLines = 1000;
  const ObjectKey place{&schema::builtin_kind("", "pods"), route.ns, ""};
  auto [answer, is_new] = tests_.try_emplace({route, since_ns, until_ns});
  std::vector<requests::Figures>& out = answer->second;
  if (!is_new || !fetch_) return out;
  const auto nodes = serving_nodes(source_, place, kAccessLog);
  if (!nodes) return out;
  NodeQuestions questions{place, kAccessLog, {}};
  for (const std::string& node : *nodes) {
    wire::ConnectT& options = questions.options[node];
    options.command = Query{until_ns, route.owner()}.words();
    options.since = since_ns;
    options.tail_lines = kLines;
  }
  std::map<int64_t, requests::Figures> steps;
  // A node answers with one file at a time, and each edit of the route begins a new file.
  for (int page = 0; page < kLines && !questions.options.empty(); ++page) {
    NodeQuestions next{place, kAccessLog, {}};
    auto count = [&](const std::string& node, const std::string& text) {
      for (const std::string& line : split(text, '\n')) {
        const auto us = codec::parse_micro_time(line.substr(0, line.find(' ')));
        if (!us) continue;
        count_test_request(line, *us, &steps);
        next.options[node].command = questions.options.at(node).command;
        next.options[node].since = *us * 1000;
      }
      return true;
    };
    (void)ask_nodes(source_, std::bind_front(&Gauges::fetch, this), questions, count);
    questions = std::move(next);
  }
  for (auto& [start, step] : steps)
    out.push_back({route, "", start, requests::kIntervalSeconds, std::move(step.rows)});
  return out;
}

std::vector<Pressure> Gauges::pressure(const Object& pod, int64_t since_ns, int64_t until_ns) {
  UsageRequest request{
      {pod.field("spec.nodeName").value_or("")},
      std::string(pod.ns()),
      {.until_ns = until_ns, .owner = owner_name("Pod", pod.name()), .detailed = true},
      std::max<int64_t>(since_ns, 1)};
  std::map<int64_t, Pressure> minutes;
  auto add = [&](const std::string&, const boost::json::value& answer) {
    for (const auto& one : array_in(answer, "pressures")) {
      const auto part = static_cast<uint64_t>(number_in(one, "part")),
                 total = static_cast<uint64_t>(number_in(one, "total"));
      const std::string name = string_in(one, "name");
      Pressure& minute = minutes[number_in(one, "at") / 60];
      minute.end = number_in(one, "at");
      if (text_in(one, "resource") == "cpu")
        minute.throttled[name] = requests::share_of(part, total);
      if (text_in(one, "resource") == "volume") minute.volumes[name] = {part, total};
    }
  };
  // What can't be read is left out.
  (void)read_usage(source_, std::bind_front(&Gauges::fetch, this), request, add);
  std::vector<Pressure> out;
  for (auto& [minute, one] : minutes) out.push_back(std::move(one));
  return out;
}

Result<std::string> Gauges::log(const ObjectKey& pod, const std::string& container,
                                int64_t since_ns, int64_t until_ns) {
  constexpr int64_t kLines = 1000, kBytes = 1 << 20;
  wire::ConnectT options;
  options.container = container;
  options.since = since_ns;
  options.tail_lines = kLines;
  options.limit_bytes = kBytes;
  auto texts = fetch({log_ticket(source_, pod.ns, pod.name, options, until_ns)});
  if (!texts) return texts.error();
  return texts->front();
}

std::map<std::string, int64_t> Gauges::cpu(const Object& pod, int64_t at_ns) {
  std::map<std::string, int64_t> out;
  UsageRequest request{{pod.field("spec.nodeName").value_or("")},
                       std::string(pod.ns()),
                       {at_ns, owner_name("Pod", pod.name())}};
  // What can't be read is left out.
  (void)read_usage(
      source_, [this](const Tickets& t) { return fetch(t); }, request,
      [&](const std::string&, const boost::json::value& answer) {
        for (const auto& one : array_in(answer, "pods")) {
          for (const auto& c : array_in(one, "containers"))
            out[string_in(c, "name")] = number_in(c, "cpuMilli");
        }
      });
  return out;
}

}  // namespace kubus::kept
