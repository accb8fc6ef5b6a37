#include "services/history/kept/gauges.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kept {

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
  ObjectKey place{&schema::builtin_kind("", "pods"), ns, ""};
  auto nodes = serving_nodes(source_, place, kRequests);
  if (!nodes) return nodes.error();
  NodeQuestions questions{place, kRequests, {}};
  for (const std::string& node : *nodes) {
    questions.options[node].command = query.words();
    questions.options[node].since = since * 1'000'000'000;
  }
  std::map<std::pair<int64_t, requests::RouteName>, requests::Figures> sums;
  auto add = [&](const requests::Figures& part) {
    auto [sum, is_new] = sums.try_emplace({part.start, part.route}, part);
    if (is_new) return;
    sum->second.seconds = std::max(sum->second.seconds, part.seconds);
    for (const auto& [where, tally] : part.rows) sum->second.rows[where] += tally;
  };
  auto missing = ask_nodes(
      source_, [this](const Tickets& t) { return fetch(t); }, questions,
      [&](const std::string&, const std::string& text) {
        requests::each_record(text, add);
        return true;
      });
  if (!missing) return missing.error();
  if (!nodes->empty() && missing->size() == nodes->size())
    return Error(Code::kUnavailable, missing->front());
  Measured& out = answers_[question] = {{}, *std::move(missing), nodes->empty()};
  for (auto& [key, sum] : sums) out.figures.push_back(std::move(sum));
  return out;
}

Result<MeasuredCalls> Gauges::calls(const std::string&, const Query&, int64_t) {
  return Error(Code::kUnavailable, "no node measures calls");
}

std::vector<Pressure> Gauges::pressure(const Object&, int64_t, int64_t) {
  return {};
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
