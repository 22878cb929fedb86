package server

import (
	"github.com/drystone-store/drystone/internal/gateway/auth"
)

// tokensFile keeps the gateway's tokens up to date with the file that Config.Tokens names. A nil
// *tokensFile stands for a node without tokens.
type tokensFile struct {
	*auth.TokensFile
	apply func(auth.Tokens)
}

// loadTokens reads the tokens file. Start calls it before it touches the data directory.
func (s *Server) loadTokens(c *Config) (f *tokensFile, err error) {
	if c.Tokens == "" {
		return nil, nil
	}
	if !c.AllowPlain {
		s.conns.RequireTokens()
	}
	f = &tokensFile{apply: func(tokens auth.Tokens) {
		s.gateway.SetTokens(tokens, !c.AllowPlain)
		s.log.Info("loaded the tokens file", "file", c.Tokens, "tokens", len(tokens))
	}}
	f.TokensFile, err = auth.LoadTokens(c.Tokens, s.warnings, f.apply)
	return f, err
}

// follow passes the current tokens to the gateway, and starts a goroutine that passes on each
// change of the file until done is closed.
func (f *tokensFile) follow(done <-chan struct{}) {
	if f != nil {
		f.apply(f.Value())
		go f.Run(done)
	}
}
