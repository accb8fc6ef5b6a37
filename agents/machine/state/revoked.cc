#include "agents/machine/state/revoked.h"

#include "services/common/host/os/files.h"
#include "services/common/host/pki/identify.h"

namespace kubus::machine {

Result<revocations::List> read_revocations(const Layout& layout) {
  if (!exists(layout.revocations())) return revocations::List();
  auto text = read_file(layout.revocations());
  if (!text) return text.error();
  auto list = revocations::List::parse(*text);
  if (list) return list;
  return Error(Code::kBadRequest,
               layout.revocations() + " is damaged: " + list.error().message +
                   "; repair it, or delete it unless you have just restored a backup");
}

bool covers_administrator(const revocations::List& list, const Layout& layout) {
  if (list.empty()) return false;
  auto certificate = pki::identify(read_or_empty(layout.pki("admin.crt")));
  return certificate && list.covers(*certificate);
}

}  // namespace kubus::machine
