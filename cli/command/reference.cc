#include "cli/command/reference.h"

#include <sstream>

#include "agents/machine/interface/commands.h"
#include "cli/command/help.h"
#include "schemas/lib/base/ascii.h"
#include "schemas/lib/base/replaced.h"
#include "schemas/lib/options/program.h"

namespace kubus::cli {
namespace {

constexpr const char* kExitCodes =
    "0 on success, 1 if the verb failed, 2 for a wrong command line; `exec` returns the exit code "
    "of its command.";

// Verbs for people, group by group.
template <class F>
void for_each_group(F&& f) {
  for (int g = 0; g < static_cast<int>(VerbGroup::kHidden); ++g) {
    std::vector<const Verb*> verbs;
    for (const Verb* v : all_verbs()) {
      if (v->group == static_cast<VerbGroup>(g)) verbs.push_back(v);
    }
    f(title_of(static_cast<VerbGroup>(g)), verbs);
  }
}

std::vector<Option> common_options() {
  std::vector<Option> out = options_of(Verb{}).all();
  return out;
}

std::string description_of(const Option& o) {
  std::string out = o.help;
  bool shows = o.type != Option::Type::kSwitch && o.fallback && !o.fallback->empty();
  if (shows) out += " (default: `" + *o.fallback + "`)";
  if (o.required) out += " (required)";
  return out;
}

// ---- Markdown ----

std::string cell(const std::string& text) {
  return replaced(replaced(replaced(text, "|", "\\|"), "<", "&lt;"), "*", "\\*");
}

void add_option_table(const std::vector<Option>& options, std::ostream& out) {
  if (options.empty()) return;
  out << "| Option | Meaning |\n|---|---|\n";
  for (const Option& o : options)
    out << "| `" << replaced(usage_of(o), "|", "\\|") << "` | " << cell(description_of(o))
        << " |\n";
  out << "\n";
}

void add_section(std::string_view heading, const HelpTopic& topic, std::ostream& out) {
  out << heading << " " << topic.command << "\n\n" << topic.summary << ".\n\n```\n";
  for (const std::string& form : topic.usage) out << "kubus " << form << "\n";
  out << "```\n\n";
  if (!topic.details.empty()) out << topic.details << "\n\n";
  std::vector<Option> own = topic.options;
  std::erase_if(own, [](const Option& o) { return has_name("help state", o.name); });
  add_option_table(own, out);
  if (topic.examples.empty()) return;
  out << "Examples:\n\n```\n";
  for (const Example& e : topic.examples)
    out << e.command << (e.comment.empty() ? "" : "  # " + e.comment) << "\n";
  out << "```\n\n";
}

// ---- man pages ----

std::string roff(const std::string& text) {
  std::string out = replaced(replaced(text, "\\", "\\e"), "-", "\\-");
  out = replaced(replaced(out, "`", ""), "\n", "\n\\&");  // no line may begin with a dot
  return out;
}

void add_man_options(const std::vector<Option>& options, std::ostream& out) {
  for (const Option& o : options)
    out << ".TP\n.B " << roff(usage_of(o)) << "\n\\&" << roff(description_of(o)) << "\n";
}

std::string man_head(const std::string& name, const std::string& summary) {
  return ".TH " + roff(to_upper(name)) + " 1 \"\" \"Kubus " + version() +
         "\" \"Kubus manual\"\n.SH NAME\n" + roff(name) + " \\- " + roff(summary) + "\n";
}

Page man_page(const Verb& verb) {
  std::string name = "kubus-" + verb.name;
  std::ostringstream out;
  out << man_head(name, verb.summary) << ".SH SYNOPSIS\n.nf\n";
  for (const std::string& form : verb.usage) out << "\\&kubus " << roff(form) << "\n";
  out << ".fi\n";
  if (!verb.details.empty()) out << ".SH DESCRIPTION\n\\&" << roff(verb.details) << "\n";
  out << ".SH OPTIONS\n";
  add_man_options(topic_of(verb).options, out);
  if (!verb.subcommands.empty()) out << ".SH SUBCOMMANDS\n";
  for (const Subcommand& one : verb.subcommands) {
    out << ".SS " << roff(one.name) << "\n\\&" << roff(one.summary) << ".\n";
    if (!one.details.empty()) out << ".PP\n\\&" << roff(one.details) << "\n";
    add_man_options(topic_of(verb, one).options, out);
  }
  if (!verb.examples.empty()) {
    out << ".SH EXAMPLES\n.nf\n";
    for (const Example& e : verb.examples)
      out << "\\&" << roff(e.command + (e.comment.empty() ? "" : "  # " + e.comment)) << "\n";
    out << ".fi\n";
  }
  out << ".SH SEE ALSO\n.BR kubus (1)\n";
  return {name + ".1", out.str()};
}

}  // namespace

Page markdown_reference() {
  std::ostringstream out;
  out << "# CLI reference\n\n<!-- Written by `kubus generate docs`. Change the verbs instead. "
         "-->\n\n"
         "`kubus VERB [options]` manages clusters and their objects. `kubus help VERB "
         "[SUBCOMMAND]` "
         "shows the same text. Options and names may be mixed; `--` ends the options.\n\n"
         "`POINT` stands for a revision (`1200`), a time (`2026-11-23T05:00:00Z`, or `05:38:44` in "
         "the local zone) or an age "
         "(`-10m`).\n\nExit code: "
      << kExitCodes << "\n\nEvery verb has these options:\n\n";
  add_option_table(common_options(), out);
  for_each_group([&](const char* title, const std::vector<const Verb*>& verbs) {
    out << "## " << title << "\n\n";
    for (const Verb* v : verbs) {
      add_section("###", topic_of(*v), out);
      for (const Subcommand& one : v->subcommands) add_section("####", topic_of(*v, one), out);
    }
  });
  out << "## Settings\n\nThe options of `up` and `join` that a cluster "
         "[keeps](configuration.md).\n\n"
      << settings_reference();
  return {"cli.md", out.str()};
}

std::vector<Page> man_pages() {
  std::ostringstream out;
  out << man_head("kubus", "manage Kubus clusters and their objects")
      << ".SH SYNOPSIS\n.B kubus\nVERB [options]\n.SH VERBS\n"
         "Each verb has a manual page of its own, as in kubus\\-get(1).\n";
  std::vector<Page> pages(1);
  for_each_group([&](const char* title, const std::vector<const Verb*>& verbs) {
    out << ".SS " << title << "\n";
    for (const Verb* v : verbs) {
      out << ".TP\n.B " << roff(v->name) << "\n\\&" << roff(v->summary) << "\n";
      pages.push_back(man_page(*v));
    }
  });
  out << ".SH OPTIONS\n";
  add_man_options(common_options(), out);
  out << ".SH EXIT STATUS\n\\&" << roff(kExitCodes) << "\n";
  pages[0] = {"kubus.1", out.str()};
  return pages;
}

}  // namespace kubus::cli
