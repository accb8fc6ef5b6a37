#include <fmt/format.h>

#include <span>

#include "bus/kit/requests.h"
#include "cli/objects/changes.h"
#include "cli/objects/editing.h"

namespace kubus::cli::verb_set {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  add_all_option(options);
  options->flag("dry-run", "Check everything, change nothing").value = "client|server";
}

// Returns whether the patch changes anything.
Result<bool> try_patch(Session& session, const ObjectKey& key, const std::string& patch) {
  if (patch.empty()) return false;
  wire::RequestT request = kit::merge_patch_request(key, patch, {});
  request.dry_run = true;
  auto answer = session.call(std::move(request));
  if (!answer) return answer.error();
  return true;
}

Status run(const Invocation& call) {
  const Error usage(Code::kBadRequest,
                    "name objects and images, as in `kubus set image deployment/web web=nginx:2`");
  if (call.words.empty() || call.words[0] != "image") return usage;
  Invocation named = call;
  named.words.clear();
  std::vector<KeyChange> images;
  for (const std::string& word : std::span(call.words).subspan(1)) {
    auto image = parse_key_change(word);
    if (image && image->value.value_or("").empty()) return usage;
    if (image) {
      images.push_back(*std::move(image));
    } else {
      named.words.push_back(word);
    }
  }
  if (images.empty() || named.words.empty()) return usage;
  auto session = open_session(call);
  if (!session) return session.error();
  auto keys = selected_keys(**session, named);
  if (!keys) return keys.error();
  auto patch = [&](const Object& object) { return patch_of_images(object, images); };
  // A wrong name of an object or a container must not leave a part of the objects changed.
  std::vector<std::string> patches;
  for (const ObjectKey& key : *keys) {
    auto object = (*session)->get(key);
    auto checked = object ? patch(*object) : object.error();
    if (!checked) return checked.error();
    patches.push_back(*std::move(checked));
  }
  bool dry_run = call.options.flag("dry-run");
  for (size_t i = 0; i < keys->size(); ++i) {
    const ObjectKey& key = (*keys)[i];
    auto changed =
        dry_run ? try_patch(**session, key, patches[i]) : change_object(**session, key, patch);
    if (!changed) return changed.error();
    std::string name = display_name(*key.kind, key.name);
    // Scripts for kubectl take any output for a change.
    if (!*changed) fmt::print(stderr, "{} has these images already\n", name);
    if (*changed) fmt::print("{} image updated{}\n", name, dry_run ? " (dry run)" : "");
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "set",
    .group = VerbGroup::kObjects,
    .summary = "Change the images of a workload's containers",
    .usage = {"set image KIND/NAME… CONTAINER=IMAGE…",
              "set image KIND -l SELECTOR CONTAINER=IMAGE…"},
    .details = "The container `*` stands for all containers, including init containers.",
    .examples = {{"kubus set image deployment/web web=nginx:1.27"},
                 {"kubus set image cronjobs --all '*=tools:2'"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_set
