#include "cli/command/completion.h"

#include <algorithm>
#include <cctype>

#include "cli/command/command_line.h"
#include "cli/command/help.h"
#include "cli/command/remote.h"
#include "schemas/lib/base/strings.h"

namespace kubus::cli {
namespace {

// Names are users' text: the scripts never evaluate them, and quote them on the command line.
constexpr const char* kScript = R"sh(#compdef kubus
_kubus_bash() {
  local -a words
  local line=${COMP_LINE:0:COMP_POINT} word before found
  read -ra words <<<"$line"
  [[ $line != *[[:space:]] ]] || words+=("")
  words=("${words[@]/#\~\//$HOME/}")
  word=${words[-1]}
  before=${word%"${word##*[=:]}"}  # bash replaces only what follows = or :
  [[ $COMP_WORDBREAKS == *:* ]] || before=${word%"${word##*=}"}
  [[ $COMP_WORDBREAKS != *@* || ${word#"$before"} != *@* ]] || before=${word%@*}  # or from @ on
  COMPREPLY=()
  while IFS= read -r found; do
    if [[ $found == /files ]]; then
      compopt -o default
      continue
    fi
    [[ $found != *[/=] ]] || compopt -o nospace
    found=${found#"$before"}
    [[ $found != *[^[:alnum:]_./:=,-]* ]] || printf -v found %q "$found"
    COMPREPLY+=("$found")
  done < <("${words[0]}" completion words -- "${words[@]:1}" 2>/dev/null)
}

_kubus() {
  local found result=1
  local -a typed whole parts
  eval 'typed=("${(@Q)words[1,CURRENT-1]}" "${(Q)PREFIX}"); typed=("${(@)typed/#\~\//$HOME/}")'
  while IFS= read -r found; do
    case $found in
      /files) compset -P '-*='; _files && result=0 ;;
      *[/=]) parts+=("$found") ;;
      *) whole+=("$found") ;;
    esac
  done < <("${typed[1]}" completion words -- "${typed[@]:1}" 2>/dev/null)
  compadd -a whole && result=0
  compadd -S '' -a parts && result=0
  return $result
}

if [[ -z ${ZSH_VERSION-} ]]; then
  complete -F _kubus_bash kubus
elif [[ ${funcstack[1]} == _kubus ]]; then  # loaded from $fpath
  _kubus
else
  whence compdef >/dev/null || { autoload -Uz compinit && compinit; }
  compdef _kubus kubus
fi
)sh";

using Texts = std::vector<std::string>;

bool is_literal(std::string_view word) {
  return !word.empty() &&
         std::ranges::all_of(word, [](unsigned char c) { return std::islower(c) || c == '-'; });
}

std::string without_any(std::string text, std::initializer_list<std::string_view> parts) {
  for (std::string_view part : parts) {
    for (size_t at = 0; (at = text.find(part)) != std::string::npos;) text.erase(at, part.size());
  }
  return text;
}

// Returns the values that an option's help lists: "Dependents: a, b (a remark) or c; more text".
Texts choices_of(const Option& option) {
  std::string text = option.help;
  for (size_t open = 0; (open = text.find(" (")) != std::string::npos;)
    text.erase(open, std::min(text.find(')', open), text.size() - 1) + 1 - open);
  text = text.substr(0, text.find(';'));
  if (size_t colon = text.find(": "); colon != std::string::npos) text.erase(0, colon + 2);
  size_t last = text.rfind(" or ");
  if (last == std::string::npos) return {};
  Texts out;
  for (std::string word : split(text.replace(last, sizeof "or" + 1, ","), ',')) {
    word.erase(0, word.find_first_not_of(' '));
    size_t equals = word.find('=');
    if (word.empty() || word == "any other") continue;
    if (!is_literal(word.substr(0, equals))) return {};
    out.push_back(equals == std::string::npos ? word : word.substr(0, equals + 1));
  }
  return out;
}

// A place for a word in a form of a verb's usage.
struct Slot {
  Texts choices;  // "status", "KIND/NAME", "FILE"
  bool repeats = false;
};

const Option* option_named(const Options& options, std::string_view word) {
  auto found = std::ranges::find_if(options.all(), [&](const Option& o) {
    return word.starts_with("--") ? word.substr(2) == o.name
                                  : word.starts_with('-') && word.back() == o.letter;
  });
  return found == options.all().end() ? nullptr : &*found;
}

// Returns the option whose value must follow this argument, or null.
const Option* awaiting_value(const Options& options, const std::string& word) {
  const Option* o = option_named(options, word);
  if (o == nullptr || o->type == Option::Type::kFlag || o->type == Option::Type::kSwitch)
    return nullptr;
  for (size_t i = 1; word[1] != '-' && i + 1 < word.size(); ++i) {  // "-itc", but not "-nabc"
    const Option* before = option_named(options, std::string{'-', word[i]});
    if (before == nullptr || before->type != Option::Type::kFlag) return nullptr;
  }
  return o;
}

std::vector<Slot> slots_of(const std::string& form, const Options& options) {
  std::vector<Slot> out;
  Texts words = split(without_any(form, {"[options]", "[,KIND]", "[", "]"}), ' ');
  for (size_t i = 1; i < words.size() && words[i] != "--"; ++i) {
    if (words[i].starts_with('-')) {
      i += awaiting_value(options, words[i]) != nullptr ? 1 : 0;
    } else if (!words[i].empty()) {
      out.push_back({split(without_any(words[i], {"…"}), '|'), words[i].ends_with("…")});
    }
  }
  return out;
}

class Completer {
 public:
  Completer(std::string current, const ListKinds& list_kinds, const ListNames& list_names)
      : current_(std::move(current)), list_kinds_(list_kinds), list_names_(list_names) {}

  // `before`: the arguments before the current one, the verb first if there is one.
  Completions run(const Texts& before) {
    bool help = before == Texts{"help"};
    const Verb* verb = before.empty() ? nullptr : find_verb(before[0]);
    const Verb* explained =
        before.size() == 2 && before[0] == "help" ? find_verb(before[1]) : nullptr;
    if (verb != nullptr) {
      in_verb(*verb, before);
    } else if (explained != nullptr) {
      for (const Subcommand& one : explained->subcommands) offer(one.name);
    } else if (help || before.empty() || before[0].starts_with('-')) {
      before_verb(help ? Texts() : before);
    }
    std::ranges::sort(out_.words);
    out_.words.erase(std::unique(out_.words.begin(), out_.words.end()), out_.words.end());
    return std::move(out_);
  }

 private:
  void before_verb(Texts before) {
    before.insert(before.begin(), "get");
    Options options = options_of(*find_verb("get"));
    if (const Option* awaited = read(options, before)) return offer_values(*awaited, "");
    if (current_.starts_with('-')) {
      for (const char* o :
           {"--help", "--version", "--namespace", "--state", "--kubeconfig", "--context"})
        offer(o);
    }
    offer("help");
    for (const Verb* v : all_verbs()) {
      if (v->group != VerbGroup::kHidden) offer(v->name);
    }
  }

  void in_verb(const Verb& verb, const Texts& before) {
    if (std::ranges::count(before, "--") > 0) return;
    verb_ = verb.name;
    Options options = options_of(verb);
    if (const Option* awaited = read(options, before)) return offer_values(*awaited, "");
    if (!current_.starts_with('-')) {
      for (const std::string& form : verb.usage) offer_for(slots_of(form, options));
    } else if (size_t equals = current_.find('='); equals == std::string::npos) {
      offer_options(verb, options);
    } else if (const Option* o = option_named(options, current_.substr(0, equals))) {
      offer_values(*o, current_.substr(0, equals + 1));
    }
  }

  void offer_options(const Verb& verb, const Options& options) {
    std::vector<Option> offered = options.all();
    if (const Subcommand* named = words_.empty() ? nullptr : find_subcommand(verb, words_[0])) {
      const HelpTopic topic = topic_of(verb, *named);
      offered = topic.options;
      offered.insert(offered.end(), topic.inherited.begin(), topic.inherited.end());
    }
    for (const Option& o : offered) offer(std::string("--").append(o.name));
  }

  // Collects the words and the options that select the cluster. Returns the option whose value is
  // being typed.
  const Option* read(const Options& options, const Texts& before) {
    static const Texts kScope = {"state", "file", "kubeconfig", "context", "server", "namespace"};
    for (size_t i = 1; i < before.size(); ++i) {
      if (!before[i].starts_with('-')) {
        words_.push_back(before[i]);
        continue;
      }
      const Option* awaited = awaiting_value(options, before[i]);
      if (awaited != nullptr && i + 1 == before.size()) return awaited;
      size_t end = before[i].starts_with("--") ? before[i].find('=') : 2;
      const Option* o = option_named(options, before[i].substr(0, end));
      bool selects = o != nullptr && std::ranges::count(kScope, o->name) > 0;
      if (selects) scope_.push_back(before[i]);
      if (awaited != nullptr && (++i, selects)) scope_.push_back(before[i]);
    }
    return nullptr;
  }

  void offer_values(const Option& o, const std::string& prefix) {
    out_.files |= o.value == "FILE" || o.value == "DIR";
    if (o.name == "namespace" || o.name == "node") offer_names(o.name, prefix);
    if (o.name == "context") offer_contexts(prefix);
    if (o.value == "KIND") offer_kinds(prefix, "");
    for (const std::string& word :
         o.type == Option::Type::kFlag ? split(o.value, '|') : choices_of(o))
      offer(prefix + word);
  }

  // Offers what follows the typed words, if they fit this form.
  void offer_for(const std::vector<Slot>& slots) {
    size_t at = 0;
    std::string kind;  // of NAME
    for (const std::string& word : words_) {
      if (at == slots.size()) return;
      const Texts& choices = slots[at].choices;
      bool fits = std::ranges::any_of(choices, [&](const std::string& choice) {
        if (is_literal(choice)) return choice == word;
        return (choice.find('/') == std::string::npos) == (word.find('/') == std::string::npos) ||
               choice == "FILE";
      });
      if (!fits) return;
      if (choices[0] == "KIND" || is_literal(choices[0])) kind = word;
      // Images have other names than their objects.
      if ((word == "remove" || word == "delete") && verb_ != "image") kind = verb_;
      if (!slots[at].repeats) ++at;
    }
    if (at == slots.size()) return;
    for (const std::string& choice : slots[at].choices) offer_choice(choice, kind, slots[at]);
  }

  void offer_choice(const std::string& choice, const std::string& kind, const Slot& slot) {
    size_t slash = current_.find('/');
    if (is_literal(choice)) {
      offer(choice);
    } else if (choice == "FILE" || choice == "DIR") {
      out_.files = true;
    } else if (choice == "NODE" || choice == "POD") {
      offer_names(choice, "");
    } else if (choice == "NAME") {
      offer_names(kind, "");
    } else if (choice == "KIND") {
      offer_kinds(current_.substr(0, current_.rfind(',') + 1), "");
      offered_kinds_ = true;
    } else if (choice.ends_with("/NAME") && slash != std::string::npos) {
      offer_names(current_.substr(0, slash), current_.substr(0, slash + 1));
    } else if (choice == "KIND/NAME" && slot.choices[0] == "POD") {
      for (const char* owner : {"daemonset/", "deployment/", "job/", "service/", "statefulset/"})
        offer(owner);
    } else if (choice == "KIND/NAME" && !offered_kinds_) {
      offer_kinds("", "/");
    } else if (choice != "KIND/NAME" && choice.ends_with("/NAME")) {
      offer(choice.substr(0, choice.find('/') + 1));
    }
  }

  // Offers plurals, or singulars if there is a suffix. A custom kind gets its group if the word
  // alone means another kind, or if a dot has been typed.
  void offer_kinds(const std::string& prefix, const std::string& suffix) {
    const schema::Registry& kinds = list_kinds_(scope_);
    bool dotted = current_.find('.', prefix.size()) != std::string::npos;
    for (const schema::KindInfo* kind : kinds.kinds()) {
      if (!kind->stored) continue;
      std::string word = suffix.empty() ? kind->resource : kind->singular;
      if (kind->custom && (dotted || !schema::same_kind(kinds.by_user_word(word), kind)))
        word.append(".").append(kind->group);
      offer(prefix + word + suffix);
    }
    if (verb_ != "get" || !suffix.empty()) return;
    for (const char* more : {"all", "componentstatuses"}) offer(prefix + more);
  }

  void offer_contexts(const std::string& prefix) {
    auto chosen = options_of(*find_verb("get")).parse(scope_);
    if (!chosen) return;
    for (const std::string& name : remote::context_names(kubeconfigs_of(*chosen)))
      offer(prefix + name);
  }

  void offer_names(const std::string& kind_word, const std::string& prefix) {
    const schema::KindInfo* kind = schema::builtin_registry().by_user_word(kind_word);
    if (kind == nullptr && !kind_word.empty()) kind = list_kinds_(scope_).by_user_word(kind_word);
    if (kind == nullptr) return;
    for (const std::string& name : list_names_(*kind, scope_)) {
      if (std::ranges::count(words_, prefix + name) == 0) offer(prefix + name);
    }
  }

  void offer(std::string word) {
    if (word.starts_with(current_)) out_.words.push_back(std::move(word));
  }

  std::string current_, verb_;
  const ListKinds& list_kinds_;
  const ListNames& list_names_;
  Texts words_, scope_;
  bool offered_kinds_ = false;
  Completions out_;
};

}  // namespace

std::string completion_script() {
  return kScript;
}

Completions complete(std::vector<std::string> arguments, const ListKinds& list_kinds,
                     const ListNames& list_names) {
  if (arguments.empty()) return {};
  Completer completer(std::move(arguments.back()), list_kinds, list_names);
  arguments.pop_back();
  return completer.run(verb_first(std::move(arguments)));
}

}  // namespace kubus::cli
