#include <cstdio>

#include "cli/command/reference.h"
#include "cli/command/verb.h"
#include "services/common/host/os/files.h"

namespace kubus::cli::verb_generate {
namespace {

void declare(Options* options) {
  options->text("format", "FORMAT", "markdown or man", "markdown");
}

Status run(const Invocation& call) {
  const std::string& format = call.options.text("format");
  if (call.words.size() != 2 || call.words[0] != "docs")
    return Error(Code::kBadRequest, "usage: kubus generate docs [--format markdown|man] DIR");
  if (format != "markdown" && format != "man")
    return Error(Code::kBadRequest, "--format must be markdown or man");
  const std::string& directory = call.words[1];
  std::vector<Page> pages = format == "man" ? man_pages() : std::vector{markdown_reference()};
  if (Status s = make_directories(directory); !s) return s;
  for (const Page& page : pages) {
    if (Status s = write_file(directory + "/" + page.file, page.text); !s) return s;
  }
  std::printf("%zu %s written to %s\n", pages.size(), pages.size() == 1 ? "page" : "pages",
              directory.c_str());
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "generate",
    .group = VerbGroup::kHidden,
    .summary = "Write the CLI reference as Markdown or as man pages",
    .usage = {"generate docs [--format markdown|man] DIR"},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_generate
