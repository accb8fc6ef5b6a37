#include <algorithm>

#include "bus/rehearsal_subjects.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/concealed.h"
#include "services/common/host/node/pod_network/node_route.h"
#include "services/store/auth/guests.h"
#include "services/store/operation/selection.h"
#include "services/store/reads/page_text.h"
#include "services/store/reads/reads.h"
#include "services/store/state/selections.h"
#include "services/store/write/new_kinds.h"

namespace kubus::store {
namespace {

constexpr size_t kListPageBytes = 512 * 1024;
constexpr size_t kConcealedPageBytes = 64 << 10;  // writers wait while its objects are rewritten
// Of texts: `limit` objects only if the loop can write them in a few milliseconds.
constexpr size_t kTextPage = 200, kTextBytes = 2 << 20;
// Of the Pods of one node, which clients ask for often and which a walk finds slowly.
constexpr size_t kMaxOnNode = 4096, kNodePageBytes = 2 << 20;

Result<Revision> revision_of(const Scope& s) {
  if (s.op.at_time() != 0) return revision_at(s.view(), s.op.at_time());
  if (s.op.match() != wire::ListMatch::Exact) return Revision();
  if (s.op.revision() == 0)
    return Error(Code::kBadRequest, "an exact read needs a resourceVersion other than 0");
  return Revision(s.op.revision());
}

// Moves the objects of a page to its text. Returns false if they don't fit.
bool write_all(ListPage* page, PageText* text) {
  for (const Stored& stored : page->items) {
    if (text->add(stored)) continue;
    text->clear();
    return false;
  }
  page->items.clear();
  return true;
}

// Finds a narrow selection by its names. False: walk, because there are more than a page.
Result<bool> shortcut(const Scope& s, const Selection& selection, const PageLimits& limits,
                      ListPage* page) {
  std::vector<std::pair<std::string, std::string>> keys;
  std::string_view name = selection.equal_to("metadata.name");
  if (!name.empty() && (!s.kind->namespaced || !s.ns.empty())) {
    keys.emplace_back(s.ns, name);
  } else if (!s.view().past()) {
    // Pods, volumes and the Node.
    auto names = s.view().on_node(selection.equal_to("spec.nodeName"), kMaxOnNode + 1);
    if (names.size() > kMaxOnNode) return false;
    for (View::Name& n : names) {
      if (n.kind == s.kind->number && (s.ns.empty() || n.ns == s.ns))
        keys.emplace_back(std::move(n.ns), std::move(n.name));
    }
    std::sort(keys.begin(), keys.end());
  } else {
    return false;
  }
  page->revision = s.view().revision();
  size_t bytes = 0, max_bytes = std::max(limits.bytes, kNodePageBytes);
  for (const auto& [ns, called] : keys) {
    auto found = s.view().past() ? s.view().find_at(*s.kind, ns, called, page->revision)
                                 : Result<Stored>(s.find(*s.kind, ns, called));
    if (!found) return found.error();
    if (!*found || !selection.matches(*found)) continue;
    if (page->items.size() >= limits.objects || bytes >= max_bytes) return false;
    bytes += found->bytes.size();
    page->items.push_back(*std::move(found));
  }
  page->count = page->items.size();
  return limits.text == nullptr || write_all(page, limits.text);
}

Status conceal_page(const schema::KindInfo& kind, ListPage* page) {
  for (Stored& stored : page->items) {
    json::value object = codec::to_value(kind, stored.bytes.view());
    conceal_values(&object.as_object());
    auto bytes = codec::from_value(kind, object, nullptr);
    if (!bytes) return bytes.error();
    stored.bytes = Payload(*std::move(bytes));
  }
  return {};
}

bool guest_lists_others(const Scope& s) {
  if (s.kind->builtin_resource() != "nodes") return false;
  auto guest = guest_of(s.caller.identity);
  return !guest.empty() && selected_name(text_of(s.op.field_selector())) != guest;
}

// Returns objects also in place of text, which the gateway then writes.
Status list_for_flannel(Scope& s, size_t limit) {
  // A selector would reveal the fields that are left out.
  if (!text_of(s.op.label_selector()).empty() || !text_of(s.op.field_selector()).empty())
    return Error(Code::kForbidden, "a guest can select only its own Node, by its name");
  ListPage page;
  if (Status st = select_page(s, {limit, kListPageBytes, false, nullptr}, &page); !st) return st;
  for (Stored& node : page.items)
    node.bytes = pod_network::flannel_part_of(node.object(*s.kind)).payload();
  s.out->count = page.items.size();
  fill_outcome(std::move(page), nullptr, s.out);
  return {};
}

}  // namespace

Status select_page(Scope& s, const PageLimits& limits, ListPage* page) {
  auto selection = Selection::of(s.op, *s.kind);
  if (!selection) return selection.error();
  auto revision = revision_of(s);
  if (!revision) return revision.error();
  if (s.ns.size() > kMaxNs) {
    page->revision = s.view().revision();
    return {};
  }
  std::string token(text_of(s.op.continue_token()));
  bool whole = token.empty() && !*revision && limits.objects >= kListPage;
  auto found = whole && selection->is_narrow(s.ns) ? shortcut(s, *selection, limits, page)
                                                   : Result<bool>(false);
  if (!found) return found.error();
  if (*found) return {};
  ListQuery query;
  query.kind = s.kind;
  if (s.kind->namespaced && !s.ns.empty()) query.ns = std::string(s.ns);
  query.revision = *revision;
  query.limit = limits.objects;
  query.max_bytes = limits.bytes;
  query.max_work = selection->max_inspected(query.max_work);
  query.live_pages = limits.live;
  query.token = std::move(token);
  if (!selection->everything())
    query.filter = [&](const Stored& stored) { return selection->matches(stored); };
  if (limits.text != nullptr) {
    query.limit = std::min(limits.objects, kTextPage);
    query.sink = [&](const Stored& stored) { return limits.text->add(stored); };
  }
  return s.view().list(query, page);
}

void fill_outcome(ListPage page, PageText* text, OutcomeData* out) {
  out->continue_token = std::move(page.token);
  out->revision = page.revision;
  out->remaining = page.remaining;
  out->items.reserve(page.items.size());
  for (Stored& stored : page.items) out->items.push_back(std::move(stored.bytes));
  if (text == nullptr) return;
  out->count = page.count;
  text->move_to(out);
}

Status run_list(Scope& s) {
  auto text = PageText::of(s.op, *s.kind, s.env.ports, kTextBytes);
  if (!text) return text.error();
  bool conceals = s.kind->confidential && s.caller.actor == bus::kRehearsalActor;
  if (conceals && *text) return Error(Code::kForbidden, "a rehearsal can't list this kind as text");
  if (lists_authorities(s.caller.actor, *s.kind)) {
    if (*text) return Error(Code::kForbidden, "a node can't list this kind as text");
    // The node follows the selection after this list.
    if (!members_select_authorities(s.env))
      return Error(Code::kNotFound, "this list needs all members of the store to be upgraded");
  }
  size_t limit = s.op.limit() == 0 ? kListPage : s.op.limit();
  if (guest_lists_others(s)) return list_for_flannel(s, limit);
  ListPage page;
  Status listed = select_page(
      s, {limit, conceals ? kConcealedPageBytes : kListPageBytes, false, text->get()}, &page);
  if (listed && conceals) listed = conceal_page(*s.kind, &page);
  if (listed) {
    fill_outcome(std::move(page), text->get(), s.out);
    slim_items(s.caller.actor, *s.kind, &s.out->items);
  } else {
    s.out->continue_token = std::move(page.token);
  }
  return listed;
}

}  // namespace kubus::store
