package web

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/page"
)

// addPage adds the web page that shows the cluster, and its files.
func (a *API) addPage() {
	for _, path := range []string{"/", "/page/{file}", "/page/vendor/{file}"} {
		a.Handle("GET "+path, public, showPage)
	}
}

func showPage(x *Exchange) {
	f := page.Files()[strings.TrimPrefix(x.path, "/")]
	if f == nil {
		x.Failf(gateway.CodeNotFound, "The web UI has no file %s.", words.Quote(x.path))
		return
	}
	f.Serve(x.Writer(), x.r, x.api.memberOrigins())
}
