#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/objects/changes.h"
#include "cli/objects/command_group.h"
#include "services/common/host/os/files.h"

namespace kubus::cli::verb_patch {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  options->text("patch,p", "PATCH", "Patch as JSON");
  options->text("patch-file", "FILE", "File that contains the patch");
  options->text("type", "TYPE", "strategic, merge or json; for custom kinds the default is merge",
                "strategic");
  options->text("subresource", "NAME", "Patch this subresource, as in status");
  options->flag("dry-run", "Check everything, change nothing").value = "client|server";
}

Result<std::string> patch_text(const Invocation& call) {
  if (call.options.has("patch") == call.options.has("patch-file"))
    return Error(Code::kBadRequest, "pass the patch with -p or with --patch-file");
  if (call.options.has("patch")) return call.options.text("patch");
  return read_file(call.options.text("patch-file"));
}

Result<wire::PatchType> type_of(const Invocation& call) {
  const std::string& type = call.options.text("type");
  if (type == "strategic") return wire::PatchType::Strategic;
  if (type == "merge") return wire::PatchType::Merge;
  if (type == "json") return wire::PatchType::Json;
  return Error(Code::kBadRequest, "--type must be strategic, merge or json, not \"" + type + "\"");
}

Status run(const Invocation& call) {
  auto text = patch_text(call);
  if (!text) return text.error();
  auto type = type_of(call);
  if (!type) return type.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto keys = selected_keys(**session, call);
  if (!keys) return keys.error();
  for (const ObjectKey& key : *keys) {
    auto before = (*session)->get(key);
    if (!before) return before.error();
    kit::WriteOptions options;
    options.subresource = call.options.text("subresource");
    wire::RequestT request = kit::merge_patch_request(key, *text, options);
    // Custom kinds have no strategic merge.
    if (!key.kind->custom || call.options.given("type")) request.operations[0]->patch_type = *type;
    request.dry_run = call.options.flag("dry-run");
    auto answer = call_in_command(**session, std::move(request));
    if (!answer) return answer.error();
    bool same = Revision(answer->outcome().revision()) == before->revision();
    std::printf("%s patched%s\n", display_name(*key.kind, key.name).c_str(),
                same ? " (no change)" : "");
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "patch",
    .group = VerbGroup::kObjects,
    .summary = "Change fields of objects",
    .usage = {"patch KIND NAME… -p PATCH [options]", "patch KIND/NAME… -p PATCH [options]"},
    .examples =
        {{R"(kubus patch deployment/web -p '{"spec":{"replicas":3}}')"},
         {R"(kubus patch node n1 --type json -p '[{"op":"remove","path":"/spec/taints"}]')"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_patch
