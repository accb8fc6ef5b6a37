#include <cstdio>

#include "agents/machine/session/waiting.h"
#include "cli/command/session.h"
#include "cli/objects/changes.h"
#include "cli/objects/conditions.h"

namespace kubus::cli::verb_wait {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  add_all_option(options);
  options
      ->text("for", "CONDITION", "condition=NAME[=VALUE], jsonpath=PATH[=VALUE], delete or create")
      .require();
  add_timeout_option(options, "30s");
}

Status await(Session& session, const ObjectKey& key, const Deadline& deadline,
             const std::string& condition, const std::function<bool(const Object&)>& test) {
  bool may_be_missing = condition == "delete" || condition == "create";
  if (!may_be_missing) {
    auto current = session.get(key);
    if (!current) return current.error();
  }
  bool deleted = false;
  Status s = await_object(session, key, deadline, [&](const Object& o) {
    deleted = !o && !may_be_missing;
    return deleted || test(o);
  });
  std::string name = display_name(*key.kind, key.name);
  if (!s)
    return Error(s.error().code, s.error().message + " waiting for " + condition + " on " + name);
  if (deleted) return Error(Code::kNotFound, name + " was deleted");
  const char* done = condition == "delete"   ? "deleted"
                     : condition == "create" ? "created"
                                             : "condition met";
  std::printf("%s %s\n", name.c_str(), done);
  std::fflush(stdout);
  return {};
}

Status run(const Invocation& call) {
  const std::string& condition = call.options.text("for");
  auto test = parse_condition(condition);
  if (!test) return test.error();
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto keys = selected_keys(**session, call);
  if (!keys) return keys.error();
  if (keys->empty() && condition != "delete")
    return Error(Code::kNotFound, "no object matches the selector");
  Deadline deadline(**session, *timeout);
  for (const ObjectKey& key : *keys) {
    if (Status s = await(**session, key, deadline, condition, *test); !s) return s;
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "wait",
    .group = VerbGroup::kObjects,
    .summary = "Wait until objects meet a condition",
    .usage = {"wait KIND NAME… --for CONDITION [--timeout TIME]",
              "wait KIND/NAME… --for CONDITION [--timeout TIME]",
              "wait KIND -l SELECTOR --for CONDITION [--timeout TIME]"},
    .examples =
        {{"kubus wait pod/web --for condition=Ready"},
         {"kubus wait deployment/web --for jsonpath={.status.readyReplicas}=3 --timeout 5m"},
         {"kubus wait pods -l app=web --for delete"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_wait
