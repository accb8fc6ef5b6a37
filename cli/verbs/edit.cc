#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "bus/kit/requests.h"
#include "cli/objects/changes.h"
#include "cli/objects/command_group.h"
#include "cli/objects/editing.h"
#include "cli/objects/printer.h"
#include "cli/objects/private_file.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/yaml.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::cli::verb_edit {
namespace {

// One line follows, for the last refusal. So the lines that a refusal names keep their numbers.
constexpr std::string_view kHeader =
    "# Save the file and close the editor to change the object. An empty file cancels the edit.\n"
    "# If the change is refused, the file opens again with the reason.\n";

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
}

std::string without_header(std::string_view text) {
  while (text.starts_with('#')) text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1);
  return std::string(text);
}

// Returns the file's text after the user has edited it.
Result<std::string> run_editor(const std::string& file) {
  std::string editor = "vi";
  for (const char* variable : {"EDITOR", "KUBE_EDITOR"}) {
    const char* value = std::getenv(variable);
    if (value != nullptr && *value != '\0') editor = value;
  }
  std::fflush(stdout);
  // The variable is a command line, as in `code --wait`. The file's name is an argument.
  auto ended = run_program({"/bin/sh", "-c", editor + " \"$1\"", "sh", file}, Capture::kNothing);
  if (!ended) return ended.error();
  if (ended->succeeded()) return read_file(file);
  return Error(Code::kInternal,
               fmt::format("the editor \"{}\" failed; KUBE_EDITOR or EDITOR names another one",
                           printable(editor)));
}

class Edit {
 public:
  Edit(const Invocation& call, const Object& object, std::string file)
      : call_(call),
        key_(object.key()),
        original_(document_of(object)),
        unedited_(codec::to_yaml(original_)),
        file_(std::move(file)) {}

  // Removes the file, unless it has changes that the cluster doesn't have.
  Status run() {
    Status done = edit_until_accepted();
    if (done || without_header(read_or_empty(file_)) == unedited_) {
      ::unlink(file_.c_str());
      return done;
    }
    return Error(Code::kInvalid, fmt::format("{}\n  your changes are in {}",
                                             printable(done.error().message), file_));
  }

 private:
  Status edit_until_accepted() {
    std::string body = unedited_;
    for (Status last;;) {
      std::string reason = last ? "" : " Refused: " + printable(last.error().message);
      Status written = write_in_place(file_, fmt::format("{}#{}\n{}", kHeader, reason, body),
                                      {.mode = kSecretMode});
      if (!written) return written;
      auto text = run_editor(file_);
      if (!text) return text.error();
      std::string edited = without_header(*text);
      if (edited == unedited_ || edited.find_first_not_of(" \t\r\n") == std::string::npos) {
        fmt::print(stderr, "Edit cancelled, no changes made.\n");
        return {};
      }
      if (edited == body) return last;
      body = std::move(edited);
      last = submit(*text);
      bool can_be_fixed =
          !last && (last.error().code == Code::kInvalid || last.error().code == Code::kBadRequest);
      // A script as the editor would never give up.
      if (!can_be_fixed || ::isatty(STDIN_FILENO) == 0) return last;
    }
  }

  Status submit(const std::string& text) {
    auto edited = parse_edited(*key_.kind, original_, text);
    if (!edited) return edited.error();
    // A connection doesn't survive the time in the editor, in which nothing serves it.
    auto session = open_session(call_);
    if (!session) return session.error();
    return retry_on_conflict([&] { return send(**session, *edited); });
  }

  Status send(Session& session, const boost::json::value& edited) {
    std::string name = display_name(*key_.kind, key_.name);
    auto current = session.get(key_);
    if (!current) return current.error();
    if (current->uid() != text_in(object_in(original_, "metadata"), "uid"))
      return Error(Code::kNotFound, name + " was deleted and created again while you edited it");
    auto patch = patch_of_edit(*key_.kind, original_, edited, document_of(*current));
    if (!patch) return patch.error();
    kit::WriteOptions options;
    options.revision = current->revision();
    wire::RequestT request =
        kit::merge_patch_request(key_, patch->empty() ? "{}" : *patch, options);
    request.operations[0]->field_validation = wire::FieldValidation::Strict;
    auto answer = call_in_command(session, std::move(request));
    if (!answer) return answer.error();
    bool same = Revision(answer->outcome().revision()) == current->revision();
    fmt::print("{} {}\n", name, same ? "skipped" : "edited");
    return {};
  }

  const Invocation& call_;
  const ObjectKey key_;
  const boost::json::value original_;
  const std::string unedited_, file_;
};

Status run(const Invocation& call) {
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  std::vector<Object> objects;
  {
    auto session = open_session(call);
    if (!session) return session.error();
    for (const Selection& s : *selections) {
      auto found = read_objects(**session, s, call.options.text("selector"),
                                call.options.text("field-selector"), {});
      if (!found) return found.error();
      objects.insert(objects.end(), found->begin(), found->end());
    }
    // Their bytes must outlast the connection.
    for (Object& o : objects) o = Object::trusted(o.kind(), Payload::copy_of(o.bytes()));
  }
  if (objects.empty()) return Error(Code::kNotFound, "nothing found");
  for (const Object& object : objects) {
    auto file = create_private_file("edit");
    if (!file) return file.error();
    if (Status s = Edit(call, object, *file).run(); !s) return s;
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "edit",
    .group = VerbGroup::kObjects,
    .summary = "Change objects in your editor",
    .usage = {"edit KIND [NAME…] [options]", "edit KIND/NAME… [options]"},
    .details =
        "Opens one object after the other as YAML in `$KUBE_EDITOR`, `$EDITOR` or `vi`. It writes "
        "only the fields that you changed, and refuses the edit if somebody else changed one of "
        "them meanwhile. On a terminal, a refused edit opens again with the reason. If you give "
        "up, the command "
        "names a file with your changes.",
    .examples = {{"kubus edit deployment/web"}, {"KUBE_EDITOR=nano kubus edit configmap api"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_edit
