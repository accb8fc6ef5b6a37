#include "services/store/replay/read_only.h"

namespace kubus::store {
namespace {

using wire::Permission;

class ReadOnly final : public Authorizer {
 public:
  ReadOnly(std::unique_ptr<Authorizer> readers, archive::FileHeader file)
      : readers_(std::move(readers)), file_(std::move(file)) {}

  Status authorize(const Access& a, const View& view) const override {
    Permission needed = wire::info(a.verb).permission;
    bool reads = needed == Permission::kRead || needed == Permission::kFollow ||
                 needed == Permission::kHistory || needed == Permission::kArchive ||
                 (a.kind != nullptr && a.kind->transient);
    const bool reads_log = a.subresource == "log";
    if (reads_log && !file_.with_attachments) {
      return Error(Code::kMethodNotAllowed,
                   "this export has no logs or usage; `kubus export --with-logs` includes them");
    }
    if (!reads || (wire::is_stream(a.subresource) && !reads_log)) {
      return Error(Code::kMethodNotAllowed, "a replay is read-only: it doesn't allow " +
                                                std::string(wire::info(a.verb).name));
    }
    if (!is_in_file(a)) {
      return Error(Code::kForbidden,
                   "the export has only the namespace " + file_.ns +
                       ", as far as its author could read it; it lacks " + a.kind->resource +
                       (a.kind->namespaced && a.ns != file_.ns ? " of other namespaces" : ""));
    }
    return readers_->authorize(a, view);
  }
  bool may_impersonate(std::string_view actor) const override {
    return readers_->may_impersonate(actor);
  }
  std::string_view node_of(std::string_view actor) const override {
    return readers_->node_of(actor);
  }

 private:
  // What an excerpt lacks must not look as if it didn't exist. A gateway must start all the same.
  bool is_in_file(const Access& a) const {
    if (file_.ns.empty() || a.kind == nullptr ||
        (a.identity == nullptr && may_impersonate(a.actor)))
      return true;
    if (a.kind->namespaced && a.ns != file_.ns) return a.kind->transient;
    return !a.kind->stored || file_.has(a.kind->qualified_resource(), a.ns, a.name);
  }

  std::unique_ptr<Authorizer> readers_;
  archive::FileHeader file_;
};

}  // namespace

std::unique_ptr<Authorizer> read_only(std::unique_ptr<Authorizer> readers,
                                      archive::FileHeader file) {
  return std::make_unique<ReadOnly>(std::move(readers), std::move(file));
}

}  // namespace kubus::store
