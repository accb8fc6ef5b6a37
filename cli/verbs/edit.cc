#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>

#include "bus/kit/requests.h"
#include "cli/objects/bare_names.h"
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

// Removes a file at the end of its scope, and if a signal ends the process before that. Only one
// may exist at a time.
class FileRemoval {
 public:
  explicit FileRemoval(std::string file) : file_(std::move(file)) {
    path_ = file_.c_str();
    for (size_t i = 0; i < kSignals.size(); ++i) {
      ::sigaction(kSignals[i], nullptr, &before_[i]);
      if (before_[i].sa_handler != SIG_IGN) std::signal(kSignals[i], remove_and_end);
    }
  }
  FileRemoval(const FileRemoval&) = delete;
  FileRemoval& operator=(const FileRemoval&) = delete;
  ~FileRemoval() {
    ::unlink(path_);
    for (size_t i = 0; i < kSignals.size(); ++i) ::sigaction(kSignals[i], &before_[i], nullptr);
  }

 private:
  static void remove_and_end(int number) {
    ::unlink(path_);
    std::signal(number, SIG_DFL);
    std::raise(number);
  }

  static constexpr std::array kSignals{SIGINT, SIGHUP, SIGTERM};
  static inline const char* path_ = nullptr;
  const std::string file_;
  std::array<struct sigaction, kSignals.size()> before_{};
};

// Lets the user edit the text, which also has the saved changes if the editor fails. It is in a
// file only while the editor runs, because it can contain a Secret.
Status run_editor(std::string* text) {
  auto file = create_private_file("edit");
  if (!file) return file.error();
  FileRemoval removal(*file);
  if (Status s = write_in_place(*file, *text, {.mode = kSecretMode}); !s) return s;
  std::string editor = "vi";
  for (const char* variable : {"EDITOR", "KUBE_EDITOR"}) {
    const char* value = std::getenv(variable);
    if (value != nullptr && *value != '\0') editor = value;
  }
  std::fflush(stdout);
  // The variable is a command line, as in `code --wait`. The file's name is an argument.
  auto ended = run_program({"/bin/sh", "-c", editor + " \"$1\"", "sh", *file}, Capture::kNothing);
  if (!ended) return ended.error();
  auto saved = read_file(*file);
  if (!saved) return saved.error();
  *text = *std::move(saved);
  if (ended->succeeded()) return {};
  return Error(Code::kInternal,
               fmt::format("the editor \"{}\" failed; KUBE_EDITOR or EDITOR names another one",
                           printable(editor)));
}

class Edit {
 public:
  Edit(const Invocation& call, const Object& object)
      : call_(call),
        key_(object.key()),
        original_(document_of(object)),
        unedited_(codec::to_yaml(original_)) {}

  // Leaves a file if there are changes that the cluster doesn't have.
  Status run() {
    Status done = edit_until_accepted();
    if (done || without_header(text_) == unedited_) return done;
    auto file = create_private_file("edit");
    Status saved = file ? write_in_place(*file, text_, {.mode = kSecretMode}) : file.error();
    std::string where = saved ? "are in " + *file : "are lost: " + saved.error().message;
    if (saved && key_.kind->confidential) where += "; it has secret values, so remove it after use";
    return Error(Code::kInvalid,
                 fmt::format("{}\n  your changes {}", printable(done.error().message), where));
  }

 private:
  Status edit_until_accepted() {
    std::string body = unedited_;
    for (Status last;;) {
      std::string reason = last ? "" : " Refused: " + printable(last.error().message);
      text_ = fmt::format("{}#{}\n{}", kHeader, reason, body);
      if (Status s = run_editor(&text_); !s) return s;
      std::string edited = without_header(text_);
      if (edited == unedited_ || edited.find_first_not_of(" \t\r\n") == std::string::npos) {
        fmt::print(stderr, "Edit cancelled, no changes made.\n");
        return {};
      }
      if (edited == body) return last;
      body = std::move(edited);
      last = submit(text_);
      bool can_be_fixed =
          !last && (last.error().code == Code::kInvalid || last.error().code == Code::kBadRequest);
      // A script as the editor would never give up.
      if (!can_be_fixed || is_overtaken_ || ::isatty(STDIN_FILENO) == 0) return last;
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
    is_overtaken_ = !patch;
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
  const std::string unedited_;
  std::string text_;
  // Somebody else changed an edited field, so another value would be refused too.
  bool is_overtaken_ = false;
};

Status run(const Invocation& call) {
  auto selections = selections_or_namesakes(call, Namesakes::kOne);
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
    if (Status s = Edit(call, object).run(); !s) return s;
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
