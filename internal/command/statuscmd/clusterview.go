package statuscmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway/clusterview"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// ClusterView is the state of the cluster as this command has observed it.
type ClusterView struct {
	clusterview.View

	pace *httpclient.Pace // at which the nodes have answered; may be nil
}

// NodeView is the state of one node in a ClusterView.
type NodeView = clusterview.Node

// baseURL returns the URL at which the node was asked.
func baseURL(v *NodeView) string { return MemberURL(v.HTTP, "http") }

// observe fetches the status of each endpoint, and of every member that those statuses list.
func observe(ctx context.Context, g *cli.Globals) *ClusterView {
	credentials, err := g.Credentials()
	if err != nil {
		return &ClusterView{}
	}
	credentials.Pace = g.NewPace()
	if limit := credentials.Pace.Limit; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	return observeFrom(ctx, g.Servers(), credentials, "")
}

// observeFrom is like observe, but starts from urls and skips the unreachable node at skipURL.
func observeFrom(
	ctx context.Context, urls []string, c httpclient.Credentials, skipURL string,
) *ClusterView {
	var each sync.WaitGroup
	var mu sync.Mutex
	var views []*NodeView // in the order of discovery
	asked := map[string]bool{skipURL: true}
	tlsOnly := c.Token != "" && slices.ContainsFunc(urls, func(url string) bool {
		return strings.HasPrefix(url, "https://") // so the token is meant for TLS
	})
	var ask func(urls []string)
	ask = func(urls []string) { // concurrently, so that a hung node does not delay the others
		mu.Lock()
		defer mu.Unlock()
		for _, url := range urls {
			if asked[url] {
				continue
			}
			asked[url] = true
			v := &NodeView{}
			views = append(views, v)
			each.Go(func() {
				*v = fetchNode(ctx, url, c)
				members := memberURLs(v)
				for i := range members {
					if tlsOnly {
						members[i] = MemberURL(members[i], "https")
					}
				}
				ask(members)
			})
		}
	}
	ask(urls)
	each.Wait()
	o := &ClusterView{pace: c.Pace}
	for _, v := range views {
		o.add(*v)
	}
	o.mergeMembership()
	slices.SortStableFunc(o.Nodes, func(a, b NodeView) int {
		return cmp.Or(cmp.Compare(a.ID-1, b.ID-1), cmp.Compare(a.HTTP, b.HTTP)) // ID 0 sorts last
	})
	return o
}

// ObservePeers returns the cluster as the nodes at urls report it, or nil if none responds. It does
// not contact ownURL, the address of a node that has stopped.
func ObservePeers(
	ctx context.Context, urls []string, c httpclient.Credentials, ownURL string,
) *ClusterView {
	view := observeFrom(ctx, urls, c, ownURL)
	if !view.AnyReachable() {
		return nil
	}
	view.Judge()
	return view
}

func fetchNode(ctx context.Context, url string, c httpclient.Credentials) NodeView {
	v := NodeView{HTTP: strings.TrimPrefix(url, "http://")}
	s, err := httpclient.Status(ctx, url, c)
	if err != nil {
		v.Error = httpclient.FormatError(err)
		v.Rejects = httpclient.IsRejection(err)
		v.RejectsToken = errors.Is(err, httpclient.ErrUnauthenticated)
		v.WrongPort = httpclient.MayBeWrongPort(err)
		if proxy, _ := cli.DescribeProxy([]string{url}); proxy != "" {
			v.Error += "; " + proxy
		}
		return v
	}
	v.ID = s.NodeID
	v.Answers = true
	v.Status = s
	v.Name = s.Name
	return v
}

// listedURL returns the URL of a member that a node lists.
func listedURL(v *NodeView, m api.MemberStatus) string {
	scheme, _, ok := strings.Cut(v.HTTP, "://")
	if !ok {
		scheme = "http"
	}
	return MemberURL(m.HTTP, scheme)
}

// memberURLs returns the URLs of the members that a node lists.
func memberURLs(v *NodeView) (urls []string) {
	if v.Status == nil {
		return nil
	}
	for _, m := range v.Status.Members {
		if m.HTTP != "" {
			urls = append(urls, listedURL(v, m))
		}
	}
	return urls
}

// add appends v, unless the same node was already reached at another address.
func (o *ClusterView) add(v NodeView) {
	for _, known := range o.Nodes {
		if v.Answers && known.Answers && known.ID == v.ID &&
			known.Status.Incarnation == v.Status.Incarnation {
			return
		}
	}
	o.Nodes = append(o.Nodes, v)
}

// mergeMembership marks each node as a voter or learner, according to BestStatus. It identifies
// unreachable nodes by the addresses that other nodes list, and adds the members that were not
// contacted at all.
func (o *ClusterView) mergeMembership() {
	for _, source := range o.Nodes {
		if source.Status == nil {
			continue
		}
		for _, m := range source.Status.Members {
			for i := range o.Nodes {
				n := &o.Nodes[i]
				// A node that answers without an ID stands for the member whose name it asks for.
				unknown := n.ID == 0 && (!n.Answers || n.Name == m.Name)
				address := strings.TrimPrefix(listedURL(&source, m), "http://")
				if unknown && m.HTTP != "" && n.HTTP == address {
					n.ID = m.ID
				}
			}
		}
	}
	o.dropDuplicates()
	o.ApplyMembership()
	// Once the membership is known, drop unreachable endpoints that belong to no member.
	if o.AnyReachable() {
		o.Nodes = slices.DeleteFunc(o.Nodes, func(n NodeView) bool { return n.ID == 0 && !n.Answers })
	}
}
