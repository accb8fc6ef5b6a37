#include "cli/guards/baselines.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/ui/gateway_question.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::cli {
namespace {

const std::optional<test_requests::Plan> kNoTests;

Result<boost::json::value> order_tests(Session& session, const Invocation& call,
                                       const test_requests::Order& order) {
  constexpr GatewayRoute kRoute{"test-requests", kit::Report::kTestOrder, kit::Report::kTestAnswer,
                                "test requests"};
  auto text = ask_gateway(session, call, kRoute, test_requests::to_json(order));
  if (!text) return text.error();
  return codec::parse_json(*text, nullptr);
}

void warn_of_tests(const std::string& text) {
  fmt::print(stderr, "Warning: {}\n", printable(text));
}

Result<bool> tests_by_default(Session& session, const Invocation& call, const std::string& ns) {
  if (!session.is_remote()) {
    auto found = session.get(settings::key());
    return found && flag_in(settings::spec_of(*found), "testRequests");
  }
  auto answer = order_tests(session, call, {ns, {}});
  if (answer) return flag_in(*answer, "byDefault");
  // A gateway or a store of 0.3.0 answers so.
  if (Code code = answer.error().code; code == Code::kNotFound || code == Code::kForbidden)
    return false;
  return answer.error();
}

// Leaves out the kinds that the user may not list, and the objects that the steps opt out.
Result<std::vector<test_requests::Target>> find_test_targets(
    Session& session, const std::string& ns, const std::vector<test_requests::Path>& paths,
    const std::vector<ApplyStep>& steps) {
  std::set<std::string> names;
  std::set<ObjectKey> opted_out;
  for (const ApplyStep& step : steps) {
    names.insert(step.manifest.key.name);
    const auto& annotations = object_in(object_in(step.manifest.value, "metadata"), "annotations");
    if (text_in(annotations, test_requests::kAnnotation) == "off")
      opted_out.insert(step.manifest.key);
  }
  std::vector<test_requests::Target> out;
  for (const schema::KindInfo* kind : test_requests::tested_kinds()) {
    auto all = session.list_all(*kind, ns, "", "");
    if (!all && all.error().code == Code::kForbidden) continue;
    if (!all) return all.error();
    for (const Object& object : all->items) {
      if (opted_out.contains(object.key())) continue;
      std::ranges::move(test_requests::targets_of(object, paths), std::back_inserter(out));
    }
  }
  std::ranges::stable_partition(out,
                                [&](const auto& target) { return names.contains(target.name); });
  return out;
}

void warn_of_useless_paths(const test_requests::Plan& plan) {
  auto gets_page = [](const auto& b) { return !b.target.is_service() && b.succeeded > 0; };
  const auto refused = std::ranges::find_if(
      plan.baselines, [](const auto& b) { return !b.target.is_service() && b.answered > 0; });
  if (plan.paths.empty() && refused != plan.baselines.end() &&
      std::ranges::none_of(plan.baselines, gets_page)) {
    warn_of_tests(
        fmt::format("no page is tested, because {}{} doesn't succeed before the change; name a "
                    "working page with --test-path",
                    refused->target.host, refused->target.path));
  }
  for (const test_requests::Path& path : plan.paths) {
    auto has_succeeded = [&](const test_requests::Baseline& b) {
      return b.succeeded > 0 && b.target.path == path.path && b.target.text == path.text &&
             (path.host.empty() || path.host == b.target.host);
    };
    if (std::ranges::any_of(plan.baselines, has_succeeded)) continue;
    warn_of_tests(fmt::format(
        "--test-path {}{} doesn't succeed before the change, so its failure will cause no revert",
        path.host, path.path));
  }
}

Result<std::optional<test_requests::Plan>> take_baselines(Session& session, const Invocation& call,
                                                          const TestOptions& options,
                                                          const std::string& ns,
                                                          const std::vector<ApplyStep>& steps) {
  constexpr std::chrono::seconds kMaxTime{10};
  if (options.is_demanded()) {
    // An empty order checks the cluster's release and the right to name paths.
    if (auto answer = order_tests(session, call, {ns, {}, options.paths}); !answer)
      return answer.error();
  } else {
    auto is_on = tests_by_default(session, call, ns);
    if (!is_on) return is_on.error();
    if (!*is_on) return kNoTests;
  }
  auto targets = find_test_targets(session, ns, options.paths, steps);
  if (!targets) return targets.error();
  if (targets->size() > test_requests::kMaxBaselines) {
    warn_of_tests(fmt::format("only {} of the {} paths and ports in {} get test requests",
                              test_requests::kMaxBaselines, targets->size(), ns));
    targets->resize(test_requests::kMaxBaselines);
  }
  bus::Clock& clock = session.host().ports().clock;
  auto has_time = [&clock, end = clock.now() + kMaxTime] { return clock.now() < end; };
  auto plan = test_requests::measure({ns, *std::move(targets), options.paths},
                                     test_sender(session, call), has_time);
  if (!plan) return plan.error();
  warn_of_useless_paths(*plan);
  return std::optional(*std::move(plan));
}

}  // namespace

void add_test_options(Options* options) {
  options->text("test-requests", "on|off",
                "Send requests to sites and Services before and after the change (default: the "
                "cluster's setting)");
  options->list("test-path", "'[HOST]/PATH[ TEXT]'",
                "Also request this path, whose answer must have the text");
}

Result<TestOptions> test_options_of(const Invocation& call) {
  using enum TestOptions::Choice;
  TestOptions out;
  if (call.options.given("test-requests")) {
    const std::string& word = call.options.text("test-requests");
    if (word != "on" && word != "off")
      return Error(Code::kBadRequest, "--test-requests must be on or off");
    out.choice = word == "on" ? kOn : kOff;
  }
  for (std::string_view rest : call.options.list("test-path")) {
    if (out.choice == kOff)
      return Error(Code::kBadRequest, "--test-requests off excludes --test-path");
    out.choice = kOn;
    std::string_view place = take_until(&rest, ' '), host = place.substr(0, place.find('/'));
    if (host.find(':') != host.npos)
      return Error(Code::kBadRequest,
                   "--test-path takes no scheme or port; write shop.example.com/cart");
    out.paths.push_back(
        {to_lower(host), std::string(place.substr(host.size())), std::string(rest)});
  }
  if (Status s = test_requests::check(out.paths); !s)
    return Error(Code::kBadRequest, "--test-path: " + s.error().message);
  return out;
}

test_requests::Sender test_sender(Session& session, const Invocation& call) {
  return [&session,
          &call](const test_requests::Order& order) -> Result<std::vector<test_requests::Reply>> {
    auto answer = order_tests(session, call, order);
    if (!answer) return answer.error();
    std::vector<test_requests::Reply> replies = test_requests::replies_from(*answer);
    if (replies.size() != order.targets.size())
      return Error(Code::kInternal, "the gateway's answer is malformed");
    return replies;
  };
}

Result<std::optional<test_requests::Plan>> plan_tests(Session& session, const Invocation& call,
                                                      const std::string& ns,
                                                      const std::vector<ApplyStep>& steps) {
  auto options = test_options_of(call);
  if (!options) return options.error();
  if (options->choice == TestOptions::Choice::kOff) return kNoTests;
  auto plan = take_baselines(session, call, *options, ns, steps);
  if (plan || options->is_demanded() || session.interrupted()) return plan;
  warn_of_tests("going on without test requests: " + plan.error().message);
  return kNoTests;
}

Status repeat_tests(Session& session, const Invocation& call, const Object& guard,
                    bus::Duration time) {
  auto plan = test_requests::plan_of(guard);
  if (!plan) return {};
  std::erase_if(plan->baselines, [](const auto& one) { return one.succeeded == 0; });
  test_requests::Order order = test_requests::order_of(std::string(guard.ns()), *plan);
  bus::Clock& clock = session.host().ports().clock;
  const bus::Instant end = clock.now() + time;
  do {
    auto now = test_requests::measure(order, test_sender(session, call), [] { return true; });
    if (!now) return now.error();
    std::erase_if(now->baselines, [](const auto& one) { return one.succeeded > 0; });
    if (now->baselines.empty()) return {};
    order = test_requests::order_of(order.ns, *now);
  } while (clock.now() < end && session.run_for(std::chrono::seconds(2)));
  const test_requests::Target& target = order.targets.front();
  return Error(Code::kConflict,
               fmt::format("{} answered test requests before the command, and fails them now. The "
                           "guard can't revert what ran outside of its transaction",
                           printable(target.is_service() ? "service/" + target.name
                                                         : target.host + target.path)));
}

}  // namespace kubus::cli
