#include "cli/command/completion.h"

#include "cli/command/verb.h"

namespace kubus::cli {
namespace {

constexpr const char* kScript = R"sh(_kubus() {
  local word=${COMP_WORDS[COMP_CWORD]} verb=${COMP_WORDS[1]} kind=${COMP_WORDS[2]}
  COMPREPLY=()
  if ((COMP_CWORD == 1)) || { [[ $verb == help ]] && ((COMP_CWORD == 2)); }; then
    COMPREPLY=($(compgen -W "${!_kubus_options[*]} help" -- "$word"))
  elif [[ $word == -* ]]; then
    COMPREPLY=($(compgen -W "${_kubus_options[$verb]}" -- "$word"))
  elif [[ ${COMP_WORDS[COMP_CWORD - 1]} == -f || ${COMP_WORDS[COMP_CWORD - 1]} == --filename ]]; then
    COMPREPLY=($(compgen -f -- "$word"))
  elif [[ " cordon uncordon drain taint " == *" $verb "* ]]; then
    COMPREPLY=($(compgen -W "$(kubus get nodes -o name 2>/dev/null | sed 's,.*/,,')" -- "$word"))
  elif [[ " logs exec port-forward " == *" $verb "* ]]; then
    COMPREPLY=($(compgen -W "$(kubus get pods -o name 2>/dev/null | sed 's,.*/,,')" -- "$word"))
  elif [[ $word == */* ]]; then
    COMPREPLY=($(compgen -P "${word%%/*}/" -W "$(kubus get "${word%%/*}" -o name 2>/dev/null | sed 's,.*/,,')" -- "${word#*/}"))
  elif ((COMP_CWORD == 2)); then
    COMPREPLY=($(compgen -W "$_kubus_kinds" -- "$word"))
  else
    COMPREPLY=($(compgen -W "$(kubus get "$kind" -o name 2>/dev/null | sed 's,.*/,,')" -- "$word"))
  fi
}
complete -F _kubus kubus
)sh";

}  // namespace

std::string completion_script(const schema::Registry& kinds) {
  std::string out = "declare -A _kubus_options=(\n";
  for (const Verb* v : all_verbs()) {
    if (v->group == VerbGroup::kHidden) continue;
    out += "  [" + v->name + "]=\"";
    Options options = options_of(*v);
    for (const Option& o : options.all()) out += " --" + o.name;
    out += "\"\n";
  }
  out += ")\n_kubus_kinds=\"componentstatuses ";
  for (const schema::KindInfo* kind : kinds.kinds()) {
    if (kind->stored) out += kind->resource + " ";
  }
  return out + "\"\n" + kScript;
}

}  // namespace kubus::cli
