#include <boost/json/parse.hpp>
#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/objects/bare_names.h"
#include "cli/objects/changes.h"
#include "cli/objects/command_group.h"
#include "cli/objects/data_losses.h"

namespace kubus::cli::verb_scale {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  options->number("replicas", "N", "New number of Pods").range(0, INT32_MAX).require();
  options->number("current-replicas", "N", "Scale only if the current number is N")
      .range(0, INT32_MAX);
}

Status scale(Session& session, const ObjectKey& key, const OptionValues& options) {
  std::string name = display_name(*key.kind, key.name);
  if (key.kind->subresource("scale") == nullptr)
    return Error(Code::kBadRequest, name + " can't be scaled");
  std::string patch = R"({"spec":{"replicas":)" + std::to_string(options.number("replicas")) + "}}";
  if (Status s = announce_data_losses(session, {{key, boost::json::parse(patch)}}); !s) return s;
  Status done = retry_on_conflict([&]() -> Status {
    kit::WriteOptions write;
    write.subresource = "scale";
    if (options.has("current-replicas")) {
      auto current = session.get(key);
      if (!current) return current.error();
      std::string has = current->field("spec.replicas").value_or("1");
      if (has != options.text("current-replicas"))
        return Error(Code::kInvalid,
                     name + " has " + has + " replicas, not " + options.text("current-replicas"));
      write.revision = current->revision();
    }
    auto answer = call_in_command(session, kit::merge_patch_request(key, patch, write));
    return answer ? Status() : Status(answer.error());
  });
  if (done) std::printf("%s scaled\n", name.c_str());
  return done;
}

Status run(const Invocation& call) {
  auto selections = selections_or_namesakes(call, Namesakes::kOne);
  if (!selections) return selections.error();
  auto session = open_session(call);
  if (!session) return session.error();
  for (const Selection& s : *selections) {
    if (s.names.empty())
      return Error(Code::kBadRequest, "name an object, as in `kubus scale deployment/web`");
    for (const std::string& name : s.names) {
      if (Status done = scale(**session, s.key(name), call.options); !done) return done;
    }
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "scale",
    .group = VerbGroup::kObjects,
    .summary = "Set the number of Pods of a Deployment or ReplicaSet",
    .usage = {"scale KIND/NAME… --replicas N [--current-replicas M]"},
    .examples = {{"kubus scale deployment/web --replicas 5"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_scale
