#include "cli/command/reference.h"

#include <gtest/gtest.h>

#include <set>

#include "cli/command/verb.h"
#include "schemas/lib/base/testing/source_path.h"
#include "services/common/host/os/files.h"

namespace kubus::cli {
namespace {

TEST(Reference, TheCommittedPageIsUpToDate) {
  Page page = markdown_reference();
  auto committed = read_file(source_path("docs/reference/") + page.file);
  EXPECT_TRUE(committed && *committed == page.text)
      << "docs/reference/cli.md is missing or out of date; in the checkout's root, run "
         "`build/release/bin/kubus generate docs docs/reference`";
}

TEST(Reference, EveryVerbIsDocumented) {
  std::set<std::string> names;
  for (const Verb* v : all_verbs()) {
    EXPECT_TRUE(names.insert(v->name).second) << v->name;
    EXPECT_TRUE(v->run) << v->name;
    ASSERT_FALSE(v->usage.empty()) << v->name;
    if (v->group == VerbGroup::kHidden) continue;
    EXPECT_TRUE(std::isupper(static_cast<unsigned char>(v->summary[0]))) << v->summary;
    EXPECT_FALSE(v->summary.ends_with('.')) << v->summary;
    EXPECT_LE(v->summary.size(), 78u) << v->summary;
    for (const std::string& form : v->usage) EXPECT_TRUE(form.starts_with(v->name)) << form;
    Options options = options_of(*v);
    for (const Option& o : options.all()) {
      EXPECT_FALSE(o.help.empty()) << v->name << " --" << o.name;
      EXPECT_FALSE(o.help.ends_with('.')) << v->name << " --" << o.name;
    }
  }
  EXPECT_GT(names.size(), 40u);
}

TEST(Reference, EachVerbHasAManPage) {
  std::vector<Page> pages = man_pages();
  EXPECT_EQ(pages[0].file, "kubus.1");
  size_t hidden = 0;
  for (const Verb* v : all_verbs()) hidden += v->group == VerbGroup::kHidden;
  EXPECT_EQ(pages.size(), all_verbs().size() - hidden + 1);
  for (const Page& p : pages) EXPECT_TRUE(p.text.starts_with(".TH KUBUS")) << p.file;
}

}  // namespace
}  // namespace kubus::cli
